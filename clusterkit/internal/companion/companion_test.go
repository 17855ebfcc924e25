package companion_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/companion"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/internal/connlimit"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// lease is so long that no session of these tests expires.
const lease = 40 * time.Second

// nodeOptions is the environment variable with the options of a node. TestMain then runs
// that node. The companion of the node is another process of this test binary.
const nodeOptions = "COMPANION_TEST_NODE"

func TestMain(m *testing.M) {
	clusterkit.RunCompanion()
	if encoded := os.Getenv(nodeOptions); encoded != "" {
		if err := runNode([]byte(encoded)); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

type options struct{ NodeID, HTTPAddr, RaftAddr, JoinAddr, DataDir string }

func runNode(encoded []byte) error {
	var o options
	if err := json.Unmarshal(encoded, &o); err != nil {
		return err
	}
	ck, err := clusterkit.NewClusterKit(clusterkit.Options{
		NodeID: o.NodeID, HTTPAddr: o.HTTPAddr, RaftAddr: o.RaftAddr, JoinAddr: o.JoinAddr, DataDir: o.DataDir,
		Bootstrap: o.JoinAddr == "", Config: &clusterkit.Config{LeaseDuration: lease, PartitionCount: 1},
		Token: "a token of the tests", Insecure: true, ManagedReplication: true, Companion: true,
		Logger: slog.New(slog.NewTextHandler(os.Stderr, nil)),
	})
	if err != nil {
		return err
	}
	terminated := make(chan os.Signal, 1)
	signal.Notify(terminated, syscall.SIGTERM)
	if err := ck.Start(); err != nil {
		return err
	}
	<-terminated
	return ck.Stop()
}

// node is one node that runs as a process.
type node struct {
	options
	attr *syscall.SysProcAttr
	cmd  *exec.Cmd
}

func (n *node) start(t *testing.T) {
	t.Helper()
	encoded, err := json.Marshal(n.options)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), nodeOptions+"="+string(encoded))
	cmd.Stderr, cmd.SysProcAttr = t.Output(), n.attr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if cmd.ProcessState == nil {
			_ = cmd.Process.Signal(syscall.SIGTERM)
			_ = cmd.Wait() // it may have been killed
		}
	})
	n.cmd = cmd
}

// startCluster starts three nodes that all vote in Raft.
func startCluster(t *testing.T, attr *syscall.SysProcAttr) []*node {
	t.Helper()
	var nodes []*node
	for i := range 3 {
		n := &node{attr: attr, options: options{NodeID: fmt.Sprintf("node-%d", i+1), HTTPAddr: freeport.Addr(t), RaftAddr: freeport.Addr(t), DataDir: filepath.Join(t.TempDir(), "data")}}
		if i > 0 {
			n.JoinAddr = nodes[0].HTTPAddr
		}
		n.start(t)
		nodes = append(nodes, n)
	}
	for _, n := range nodes {
		n.awaitVoters(t)
	}
	// Nothing shows from outside that a companion knows the last voter. It takes a tenth of a
	// second, and longer on a busy machine.
	<-time.After(5 * time.Second)
	return nodes
}

// awaitVoters waits until the node has its lease, and knows three Raft voters.
func (n *node) awaitVoters(t *testing.T) {
	t.Helper()
	await.True(t, "three voters", func() bool {
		var raft struct{ Servers []struct{ Voter bool } }
		_ = json.Unmarshal([]byte(await.Get(n.HTTPAddr, "/consensus/stats")), &raft)
		voters := 0
		for _, s := range raft.Servers {
			if s.Voter {
				voters++
			}
		}
		return voters == 3 && await.Get(n.HTTPAddr, "/readyz") != ""
	})
}

// awaitEnd waits until another node shows that the session of a node has ended. That is
// later than the lease if no companion has reported the end of the process.
func awaitEnd(t *testing.T, by, of *node) {
	t.Helper()
	killed := time.Now()
	await.True(t, "the end of the session of "+of.NodeID, func() bool {
		var seen struct{ Alive *bool }
		return json.Unmarshal([]byte(await.Get(by.HTTPAddr, "/nodes/"+of.NodeID)), &seen) == nil && seen.Alive != nil && !*seen.Alive
	})
	if took := time.Since(killed); took > lease/2 {
		t.Errorf("the session ended only after %v", took)
	}
}

func TestAKilledProcessLosesItsSessionAtOnce(t *testing.T) {
	need.Time(t)
	for name, led := range map[string]bool{"the Raft leader": true, "another node": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := startCluster(t, nil)
			var cluster struct{ Leader string }
			if err := json.Unmarshal([]byte(await.Get(nodes[0].HTTPAddr, "/cluster")), &cluster); err != nil {
				t.Fatal(err)
			}
			victim, other := nodes[0], nodes[1]
			if (victim.NodeID == cluster.Leader) != led {
				victim, other = other, victim
			}
			if err := victim.cmd.Process.Kill(); err != nil {
				t.Fatal(err)
			}
			awaitEnd(t, other, victim)
		})
	}
}

// startVoter returns the Raft address of a voter that settles every report, and a channel
// that receives the proofs.
func startVoter(t *testing.T) (addr string, proofs <-chan companion.Proof) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	streams := raftnode.NewStreams(&net.Dialer{}, l, connlimit.New(connlimit.PerPort()), "n2/d", l.Addr().String(), func() string { return "c" }, nil, nil)
	t.Cleanup(streams.Close)
	received := make(chan companion.Proof, 10)
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var report companion.Report
		if err := json.NewDecoder(r.Body).Decode(&report); err != nil {
			t.Error(err)
		}
		if report.Proof != (companion.Proof{}) { // otherwise it is a rehearsal
			received <- report.Proof
		}
		_ = json.NewEncoder(w).Encode(companion.Answer{Settled: true})
	})}
	go func() { _ = server.Serve(streams.Requests()) }()
	t.Cleanup(func() { _ = server.Close() })
	return streams.PeerAddr(), received
}

// Only the end of the pipe proves the end of the process. After anything else, a companion
// must not report it.
func TestNoReportWithoutProof(t *testing.T) {
	for name, tc := range map[string]struct {
		after   string
		err     error
		reports int
	}{
		"the process has ended":       {"", io.EOF, 1},
		"it has ended while it wrote": {`{"proof":{"node":"n1"`, io.EOF, 1},
		"it has stopped cleanly":      {"{}", io.EOF, 0},
		"the pipe cannot be read":     {"", errors.New("input/output error"), 0},
		"the pipe has nonsense":       {"}", io.EOF, 0},
	} {
		t.Run(name, func(t *testing.T) {
			voter, proofs := startVoter(t)
			briefing := fmt.Sprintf(`{"proof":{"node":"n1","secret":"s"},"cluster":"c","voters":[%q]}`, voter)
			companion.Follow(io.MultiReader(strings.NewReader(briefing+tc.after), iotest.ErrReader(tc.err)))
			if len(proofs) != tc.reports {
				t.Fatalf("%d reports, want %d", len(proofs), tc.reports)
			}
			if want := (companion.Proof{Node: "n1", Secret: "s"}); tc.reports > 0 && <-proofs != want {
				t.Errorf("the report is not about %+v", want)
			}
		})
	}
}

// A process that the node has started can still hold the pipe when the node has ended. The
// first process of a container knows better, because it has waited for the node. It may not have
// read the last briefing by then.
func TestAnInheritedPipeDoesNotHideTheEnd(t *testing.T) {
	t.Parallel()
	voter, proofs := startVoter(t)
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	if _, err := fmt.Fprintf(w, `{"proof":{"node":"n1","secret":"s"},"cluster":"c","voters":[%q]}`, voter); err != nil {
		t.Fatal(err)
	}
	if err := r.SetReadDeadline(time.Now()); err != nil {
		t.Fatal(err)
	}
	companion.Follow(companion.ChildPipe(r))
	if len(proofs) != 1 {
		t.Errorf("%d reports, want 1", len(proofs))
	}
}
