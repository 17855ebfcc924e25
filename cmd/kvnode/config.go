package main

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/internal/cli"
	"github.com/skshohagmiah/clusterkit/internal/hostport"
	"github.com/skshohagmiah/clusterkit/kvstore"
)

// defaultDataDir is the default of DATA_DIR.
const defaultDataDir = "./data"

// config are the settings of a node. Those that the library knows are in its options.
type config struct {
	// control.Token is never a flag, because other users of the machine see those. control.Grow
	// is set for a node that was created without cluster settings.
	control clusterkit.Options
	store   kvstore.Options

	// These settings concern only this program.
	ConfigFile              string
	PprofAddr               string
	JoinTokenFile           string
	TLSCertFile, TLSKeyFile string
	LogLevel                slog.Level
	LogFormat               logFormat
	Standby                 standbyMode

	// legacyJSON is the text of LEGACY_JSON, which is empty or means false in a valid config.
	legacyJSON string

	createsToken bool
	// needsID says why a node without a NODE_ID has no default for it.
	needsID string

	// certificate is nil without a TLS_CERT_FILE that could be loaded.
	certificate *certificate

	// stored is nil if the data directory has no node yet. early is the result of [checkEarlyRelease].
	stored *storedNode
	early  bool
	// ineffective has a warning for each setting that does less than it seems to.
	ineffective []string
	// misspelled has a warning for each environment variable that resembles a setting.
	misspelled []string
}

// register declares the settings, and gives them their defaults. A row has all about one setting: its
// field, its flag, its default and its help. The name in the environment and in the file follows
// from the flag: see [settingName].
func (c *config) register(f *pflag.FlagSet) {
	c.control.Config = new(clusterkit.Config)
	f.StringVar(&c.control.NodeID, "node-id", "", "unique ID of this node; it must never change")
	f.StringVar(&c.control.NodeName, "node-name", "", "human-readable name of this node (default: the ID)")
	f.StringVar(&c.control.Zone, "zone", "", "failure domain of this node, such as a rack or availability zone; replicas are spread across zones")
	f.BoolVar(&c.control.Distant, "distant", false, "mark this node as intentionally remote: it keeps its roles despite high latency, and writes wait for it")
	f.IntVar(&c.control.Weight, "weight", 0, "relative capacity of this node, 1 to 1000; applies when the node first joins, then use kvctl node weight (default 1)")
	f.StringVar(&c.ConfigFile, "config-file", "", "configuration file, with lines such as NODE_ID=node-1")
	f.StringVar(&c.control.HTTPAddr, "http-addr", ":8080", "listen address of the HTTP API; without a host, the host of --raft-addr is used")
	f.StringVar(&c.store.RedisAddr, "resp-addr", "", "listen address for Redis clients, such as :6379; without a host, the host of --raft-addr is used (default: disabled)")
	f.StringVar(&c.store.RedisClusterAddr, "resp-cluster-addr", "", "separate listen address for Redis Cluster clients, so that they connect directly to the primaries; set it on all nodes (default: disabled)")
	f.StringVar(&c.control.RaftAddr, "raft-addr", "127.0.0.1:9001", "listen address for Raft traffic between the nodes")
	f.StringVar(&c.PprofAddr, "pprof-addr", "", "loopback address that serves Go profiles at /debug/pprof/ (default: disabled)")
	f.BoolVar(&c.control.Bootstrap, "bootstrap", false, "create a new cluster; ignored if the data directory is already initialized")
	f.StringVar(&c.control.JoinAddr, "join-addr", "", "comma-separated HTTP addresses of existing nodes to join; after a restart, also used to find nodes whose addresses changed")
	f.TextVar(&c.Standby, "standby", standbyOff, "`when` to keep running outside the cluster until kvnode join: off, removed (after a decommission, instead of exiting), or spare (also as a new node)")
	f.StringVar(&c.control.DataDir, "data-dir", defaultDataDir, "directory for all data of this node")
	f.StringVar(&c.control.Config.ClusterName, "cluster-name", "", `name of the cluster (default "clusterkit")`)
	f.IntVar(&c.control.Config.PartitionCount, "partition-count", 0, "number of partitions; it cannot change after bootstrap (default 16)")
	f.IntVar(&c.control.BootstrapPartitionCount, "bootstrap-partition-count", 0, "number of partitions if this node creates a cluster and --partition-count is unset; ignored in an existing cluster (default 16)")
	f.IntVar(&c.control.Config.ReplicationFactor, "replication-factor", 0, "replicas per partition in a new cluster; change it later with kvctl cluster set (default 3)")
	f.IntVar(&c.control.Config.MinInSync, "min-in-sync", 0, "minimum in-sync replicas that a partition needs to accept writes, in a new cluster; change it later with kvctl cluster set (default 2, or 1 if the replication factor is 1)")
	f.DurationVar(&c.control.Config.LeaseDuration, "lease-duration", 0, "how long a primary keeps serving without reaching the Raft leader, 100ms to 1m; a longer lease tolerates slower networks but delays failover. Fixed at bootstrap (default 1s)")
	f.Int64Var(&c.store.MemoryBudget, "memory-budget", 0, "memory that this node may use, at least 128MiB; up to half is used for caches (default: the container limit, or a quarter of the machine's memory)")
	f.IntVar(&c.store.ScrubBytesPerSecond, "scrub-bytes-per-second", 0, "read rate of the daily scrub, which detects corrupted data; a negative value disables it (default 4194304)")
	f.Int64Var(&c.store.Migration.BytesPerSecond, "migration-bytes-per-second", migration.DefaultBytesPerSecond, "rate limit for rebalancing and re-replication on this node, in each direction; 0: unlimited. kvctl migration throttle overrides it on all nodes")
	f.IntVar(&c.store.Migration.Copies, "migration-copies", migration.DefaultCopies, "maximum number of partitions that this node receives, and of snapshots that it sends, at once")
	f.DurationVar(&c.control.ReReplicationDelay, "re-replication-delay", 0, "how long the cluster waits for a node that is down before it rebuilds the node's replicas elsewhere; the longest delay among the nodes applies (default 5m)")
	f.IntVar(&c.store.CleanupKeysPerSecond, "cleanup-keys-per-second", 200_000, "rate limit for deleting replicas that have moved to other nodes")
	f.Int64Var(&c.store.LogRetainBytes, "log-retain-bytes", 256<<20, "write-ahead log (WAL) to retain so that replicas can catch up; a replica that is further behind receives a snapshot")
	f.StringVar(&c.control.AdvertiseAddr, "advertise-addr", "", "host that other nodes use to reach this node (default: the hosts of the listen addresses)")
	f.StringVar(&c.store.HostNames, "host-names", "", "additional names for the TLS certificate and the Host header check: comma-separated host names, IP addresses and wildcards such as *.example.com")
	f.StringVar(&c.store.RedisAdvertiseAddr, "resp-advertise-addr", "", "host or host:port to advertise to Redis Cluster clients behind a gateway; with a load balancer, use the same value on all nodes (default: the node's own address)")
	f.StringVar(&c.JoinTokenFile, "join-token-file", "", "file with the join token, the secret that all nodes share; created if missing and reloaded when it changes. Alternatively, set JOIN_TOKEN (default: join-token in the data directory)")
	f.StringVar(&c.TLSCertFile, "tls-cert-file", "", "server certificate for client connections, in PEM format; reloaded when it changes (default: issued by the cluster's built-in CA)")
	f.StringVar(&c.TLSKeyFile, "tls-key-file", "", "private key of --tls-cert-file, in PEM format")
	f.BoolVar(&c.store.Anonymous, "anonymous", false, "accept clients without TLS or authentication; use only on a trusted network (default: true on loopback)")
	f.BoolVar(&c.control.Insecure, "insecure", false, "disable TLS and authentication, even between nodes, so that any machine on the network can modify the cluster; for experiments only")
	f.BoolVar(&c.store.AllowFlush, "allow-flush", false, "enable the Redis commands FLUSHALL and FLUSHDB, which delete all keys")
	f.StringVar(&c.store.NotifyKeyspaceEvents, "notify-keyspace-events", "", "keyspace notifications for subscribers on this node, as Redis event flags such as KEA; CONFIG SET overrides it on all nodes (default: none)")
	f.BoolVar(&c.control.Companion, "companion", true, "run a small watchdog process that reports a crash of this process immediately; without it, failover waits for the lease to expire")
	f.DurationVar(&c.store.SlowRequest, "slow-request", time.Second, "log requests that take at least this long, at most one per second, and keep them for kvctl slow; 0 disables")
	f.TextVar(&c.LogLevel, "log-level", &c.LogLevel, "lowest `level` to log: debug, info, warn or error")
	f.TextVar(&c.LogFormat, "log-format", logText, "`format` of the log: text or json")
	cli.UseNotation(f, "log-retain-bytes", "memory-budget", "migration-bytes-per-second", "scrub-bytes-per-second")
	f.StringVar(&c.legacyJSON, "legacy-json", "", "only for a cluster converted from release 0.0.1: `false` confirms that no client sends base64 any more, so that JSON requests need no API version")
	f.Lookup("legacy-json").NoOptDefVal = "true"
}

// cleanAddresses removes the schemes, slashes and blanks that come with pasting.
func (c *config) cleanAddresses() {
	for _, l := range c.listenAddrs() {
		*l.addr = hostport.Listen(*l.addr)
	}
	c.control.AdvertiseAddr = hostport.Host(c.control.AdvertiseAddr)
	c.control.JoinAddr = strings.Join(hostport.List(c.control.JoinAddr), ",")
}

// validate checks the values of the settings, and derives those that depend on others.
func (c *config) validate(set func(flag string) bool) error {
	if c.control.NodeID == "" {
		return fmt.Errorf("NODE_ID is missing: set it, or --node-id, to an ID that no other node has. Only a node without cluster settings needs none, and %s", cmp.Or(c.needsID, "--node-id is set"))
	}
	for flag, value := range map[string]int{
		"weight": c.control.Weight, "partition-count": c.control.Config.PartitionCount, "replication-factor": c.control.Config.ReplicationFactor, "min-in-sync": c.control.Config.MinInSync,
		"bootstrap-partition-count": c.control.BootstrapPartitionCount,
	} {
		if set(flag) && value < 1 {
			return fmt.Errorf("%s: %d is too small: use 1 or more", settingName(flag), value)
		}
	}
	if set("lease-duration") && c.control.Config.LeaseDuration == 0 {
		return errors.New("LEASE_DURATION: 0s is out of range: use 100ms to 1m")
	}
	if set("re-replication-delay") && c.control.ReReplicationDelay <= 0 {
		return fmt.Errorf("RE_REPLICATION_DELAY: %v is too short: use a positive duration, such as 30m, or 1ns for no delay", c.control.ReReplicationDelay)
	}
	if c.store.SlowRequest < 0 {
		return fmt.Errorf("SLOW_REQUEST: %v is negative: use 0 to log no slow requests", c.store.SlowRequest)
	}
	if err := c.validateLegacyJSON(); err != nil {
		return err
	}
	if err := c.validateMemory(); err != nil {
		return err
	}
	if err := c.validateMigration(); err != nil {
		return err
	}
	for _, l := range c.listenAddrs() {
		if strings.Contains(*l.addr, "/") {
			return fmt.Errorf("%s: %q is not host:port: leave out the scheme and the path; ANONYMOUS=false turns on TLS", l.name, *l.addr)
		}
	}
	raftHost, _, err := net.SplitHostPort(c.control.RaftAddr)
	if err != nil {
		return fmt.Errorf("RAFT_ADDR: %q is not host:port", c.control.RaftAddr)
	}
	listens := map[string]string{"RAFT_ADDR": raftHost}
	for name, addr := range map[string]*string{"HTTP_ADDR": &c.control.HTTPAddr, "RESP_ADDR": &c.store.RedisAddr, "RESP_CLUSTER_ADDR": &c.store.RedisClusterAddr} {
		if *addr == "" && name != "HTTP_ADDR" {
			continue
		}
		host, port, err := net.SplitHostPort(*addr)
		if err != nil {
			return fmt.Errorf("%s: %q is not host:port", name, *addr)
		}
		if name != "HTTP_ADDR" && port == "0" {
			return fmt.Errorf("%s: %q needs a fixed port, because other nodes and clients are given this address", name, *addr)
		}
		if host == "" {
			if host = raftHost; host == "" {
				host = "127.0.0.1"
			}
			*addr = net.JoinHostPort(host, port)
		}
		listens[name] = host
	}
	exposed := false
	for _, host := range listens {
		exposed = exposed || !loopback(host)
	}
	if c.control.Insecure && set("anonymous") && !c.store.Anonymous {
		return errors.New("INSECURE: it disables the authentication that ANONYMOUS=false asks for: remove one of them")
	}
	c.ineffective = append(c.ineffective, c.overridden()...)
	// Without ANONYMOUS=false, clients on loopback need no credentials.
	if exposed = exposed || set("anonymous") && !c.store.Anonymous; !exposed || c.control.Insecure {
		c.store.Anonymous = true
	}
	if err := c.findToken(exposed); err != nil {
		return err
	}
	if c.TLSCertFile != "" || c.TLSKeyFile != "" {
		files := &certificate{cert: c.TLSCertFile, key: c.TLSKeyFile}
		if err := files.load(); err != nil {
			return fmt.Errorf("TLS_CERT_FILE and TLS_KEY_FILE: %w", err)
		}
		c.certificate = files
	}
	if err := c.validatePprof(); err != nil {
		return err
	}
	if err := c.store.Validate(); err != nil {
		return err
	}
	return c.options(nil).Validate()
}

// validateLegacyJSON rejects LEGACY_JSON=true. Without an error, the node would store the base64 of old
// clients as text.
func (c *config) validateLegacyJSON() error {
	if c.legacyJSON == "" {
		return nil
	}
	base64, err := cli.ParseBool(c.legacyJSON)
	if err != nil {
		return fmt.Errorf("LEGACY_JSON: %q is not valid: use false, or remove the setting", c.legacyJSON)
	}
	if base64 {
		return errors.New("LEGACY_JSON: true is no longer supported, and this node would store base64 as text: " +
			"first upgrade the clients of release 0.0.1, or let them send the fields key_base64 and value_base64. Then set LEGACY_JSON=false")
	}
	c.store.AssumeText = true
	return nil
}

// validatePprof requires a loopback address even with INSECURE, because profiles
// reveal the content of the memory and slow the node down.
func (c *config) validatePprof() error {
	if c.PprofAddr == "" {
		return nil
	}
	host, port, err := net.SplitHostPort(c.PprofAddr)
	if err != nil {
		return fmt.Errorf("PPROF_ADDR: %q is not host:port", c.PprofAddr)
	}
	if !loopback(host) {
		return fmt.Errorf("PPROF_ADDR: %q is not loopback: profiles must stay on this machine, use 127.0.0.1", host)
	}
	if host == "" {
		c.PprofAddr = net.JoinHostPort("127.0.0.1", port)
	}
	return nil
}

// validateMigration applies the limits of the cluster-wide throttle to the
// settings.
func (c *config) validateMigration() error {
	for setting, limit := range map[string]migration.Override{
		"MIGRATION_BYTES_PER_SECOND": {BytesPerSecond: &c.store.Migration.BytesPerSecond},
		"MIGRATION_COPIES":           {Copies: &c.store.Migration.Copies},
	} {
		if err := limit.Check(); err != nil {
			return fmt.Errorf("%s: %w", setting, err)
		}
	}
	if c.store.LogRetainBytes < 1 {
		return fmt.Errorf("LOG_RETAIN_BYTES: %d is too small: use 1 or more", c.store.LogRetainBytes)
	}
	if c.store.CleanupKeysPerSecond < 1 {
		return fmt.Errorf("CLEANUP_KEYS_PER_SECOND: %d is too small: use 1 or more", c.store.CleanupKeysPerSecond)
	}
	return nil
}

func loopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "" || host == "localhost" || ip != nil && ip.IsLoopback()
}

// options returns the settings of the control plane.
func (c *config) options(log *slog.Logger) clusterkit.Options {
	o := c.control
	o.Logger = log
	if c.certificate != nil {
		o.GetCertificate = c.certificate.get
	}
	return kvstore.ControlOptions(o, c.store)
}
