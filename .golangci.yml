version: "2"

run:
  build-tags: [compat, bench, planted, convict]

linters:
  default: none
  enable:
    - bodyclose
    - depguard
    - errcheck
    - errorlint
    - fatcontext
    - forbidigo
    - govet
    - ineffassign
    - modernize
    - nilerr
    - revive
    - staticcheck
    - unconvert
    - unparam
    - unused
    - usetesting
  settings:
    errcheck:
      exclude-functions:
        # If printing to a terminal or to a response fails, the error cannot be
        # reported anywhere else.
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        # Closing a connection, a listener or a response body loses no data.
        # Closing a file can, so files are not in this list.
        - (io.Closer).Close
        - (net.Conn).Close
        - (net.Listener).Close
    depguard:
      rules:
        badger:
          files: ["$all", "!**/kvstore/internal/storage/**", "!**/test/libraries/**"]
          deny:
            - pkg: github.com/dgraph-io/badger
              desc: only kvstore/internal/storage may import Badger
        raft:
          files: ["$all", "!**/clusterkit/**"]
          deny:
            - pkg: github.com/hashicorp/raft
              desc: only clusterkit may import Raft
        placement:
          files: ["**/clusterkit/internal/placement/*.go", "!$test"]
          list-mode: strict
          allow: ["$gostd"]
        flags:
          files: ["$all", "!**/cmd/**", "!**/internal/cli/**", "!**/loadtest/**", "!**/test/bench/**", "!**/examples/**", "!$test"]
          deny:
            - pkg: flag
              desc: only programs read flags
            - pkg: github.com/spf13
              desc: only programs read flags
    forbidigo:
      forbid:
        - pattern: ^time\.Sleep$
          msg: wait on a condition with a deadline
        - pattern: ^os\.(Exit|Getenv)$
          msg: only main ends the process and reads the environment
    revive:
      rules:
        - name: exported
          arguments: [disableChecksOnConstants]
        - name: package-comments
  exclusions:
    rules:
      # main and TestMain start and end the process.
      - path: (^|/)main(_test)?\.go$
        linters: [forbidigo]
        text: os\.(Exit|Getenv)
      # These run a helper process, in place of main.
      - path: ^(clusterkit/internal/companion/process|cmd/kvctl/internal/keys/job_main)\.go$
        linters: [forbidigo]
        text: os\.(Exit|Getenv)
      # These test binaries also run as helper programs.
      - path: ^clusterkit/(clustertest/seedprocess|internal/companion/companion)_test\.go$
        linters: [forbidigo]
        text: os\.(Exit|Getenv)
      # These tests sleep in a synctest bubble, where time.Sleep advances the
      # simulated clock.
      - path: ^(kvstore/internal/(feature/status/history|test/scenarios/lockclock|redis/resp/(login|backlog))|clusterkit/(internal/(raftnode/(log|votegate)|lease/session|test/clusters/(rereplication|hooktraps|whileprimary|forward))|clustertest/(clock|cluster|seed))|engine/(batch|inflight|internal/copies/snapshot_leases)|test/(measure/workload/(run|open)|faults/cable/wire))_test\.go$
        linters: [forbidigo]
        text: time\.Sleep
      # If a fake server cannot send its response, the client under test fails
      # anyway.
      - path: _test\.go$
        linters: [errcheck]
        source: ^\s*(w\.Write\(|io\.WriteString\(w,|json\.NewEncoder\(w\)\.Encode\()
      # Examples do not show how to handle errors of deferred calls.
      - path: (^|/)example_test\.go$
        linters: [errcheck]
        source: ^\s*(defer|go|ck\.Stop|os\.RemoveAll)
      # What a test fails to close does no harm.
      - path: _test\.go$
        linters: [errcheck]
        source: ^\s*defer .*\.Close\(\)
      # The interface demands a result that this example does not need.
      - path: ^examples/|(^|/)example_test\.go$
        linters: [unparam]
        text: always nil
      # Tests state all values at the call, even if they are always the same.
      - path: _test\.go$
        linters: [unparam]
        text: always receives
      # Redis servers before version 7 support only CLUSTER SLOTS.
      - path: ^test/measure/target/respcluster\.go$
        linters: [staticcheck]
        text: ClusterSlots is deprecated
      # The retrier ends each attempt by operation.receive, which closes the
      # body; what Do returns is an answer that was read.
      - path: ^kvstore/client/operation\.go$
        linters: [bodyclose]
        source: r\.Do\(req\)

formatters:
  enable: [gofmt, goimports]
  settings:
    goimports:
      local-prefixes: [github.com/skshohagmiah/clusterkit]
