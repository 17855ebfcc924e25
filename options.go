package clusterkit

import (
	"crypto/tls"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/clusterkit/control"
	"github.com/skshohagmiah/clusterkit/internal/machine"
)

// Options configure one node. NodeID, HTTPAddr, RaftAddr and DataDir are required. A node of a cluster
// also needs JoinAddr, and one node needs Bootstrap. On several machines, all nodes need a Token.
type Options struct {
	// NodeID identifies the node in its cluster permanently: 1 to 64 letters, digits,
	// dots, dashes or underscores.
	NodeID string
	// NodeName is a display name. Default: NodeID.
	NodeName string
	// HTTPAddr is the host:port of the HTTP API. An address without a host, such as
	// ":8080", uses the host of RaftAddr.
	HTTPAddr string
	// RaftAddr is the host:port for traffic between the nodes. An address without a
	// host listens on loopback.
	RaftAddr string
	// JoinAddr is the HTTP address of a node of the cluster to join, or several
	// addresses separated by commas. The node retries them until it has joined, so none
	// needs to be up when it starts. A name with several addresses, such as a headless
	// service, stands for all of them. Names are resolved again at each attempt.
	//
	// An address can be a URL, such as http://kv-1:8080/. Its scheme has no effect: Token
	// decides whether nodes use TLS.
	//
	// A node that restarts announces its address there. If all nodes have moved to new
	// addresses, they find each other again as long as each can reach all others
	// through JoinAddr, directly or through other nodes.
	JoinAddr string
	// Bootstrap makes this node the first one of a new cluster. Set it on one node.
	//
	// With a JoinAddr, the node asks there first and joins if any node knows a cluster.
	// It creates a cluster only when the nodes at all addresses run and have none. Until
	// then it retries.
	//
	// If several nodes have Bootstrap, each must list all the others in JoinAddr, one
	// by one, because a name with several addresses may be incomplete at first. The
	// node whose NodeID sorts first then creates the cluster.
	//
	// A node that has data returns to its cluster, and ignores Bootstrap. If it has lost
	// its disk, the other nodes still call for its NodeID at its RaftAddr. So it listens before it
	// creates a cluster, for 0.75 s on loopback and 1.5 s elsewhere, and rejoins one that calls.
	// If they call only later, while it is alone in its new cluster, it ends with
	// [ErrSecondCluster]. With a JoinAddr, it also waits for nodes that are down.
	Bootstrap bool
	// DataDir stores the identity of the node and its Raft log. Only one process can
	// use it at a time.
	DataDir string
	// Config is the configuration of a new cluster. Nodes that join do not need it. If
	// they set a cluster name, partition count or hash that differs from the cluster's,
	// they refuse to start or to join.
	Config *Config
	// BootstrapPartitionCount is the number of partitions if this node creates a cluster and
	// Config.PartitionCount is 0. Unlike that field, it never keeps the node out of an
	// existing cluster. So the same options suit old and new clusters. Default 16.
	BootstrapPartitionCount int

	// Grow lets a cluster begin with one node. Without data and without a JoinAddr, the node
	// creates a cluster that accepts writes with one copy. Nodes that join get the other
	// copies, and Config.MinInSync applies from the moment every partition has enough.
	// A first node that has lost its disk behaves as with Bootstrap.
	Grow bool

	// AdvertiseAddr is the host, without a port, at which other nodes reach this one.
	// It is required when RaftAddr has a wildcard host such as 0.0.0.0. Names are
	// resolved at each dial. Default: the hosts of HTTPAddr and RaftAddr. Nodes on
	// loopback addresses and nodes on other addresses cannot be in one cluster.
	AdvertiseAddr string
	// HostNames are more names by which clients reach this node, such as that of a load
	// balancer: host names, IP addresses and wildcards like *.example.com, separated by
	// commas or spaces. Schemes and ports are ignored. With a Token, the certificate for
	// clients has them besides the node's own hosts and loopback. Clients without the token
	// need them too: see [ClusterKit.IsForeignHost]. At most 100.
	HostNames string
	// TrustedOrigins are the web origins whose pages may send changes to the routes of
	// [ClusterKit.HandleFunc], such as "https://app.example.com", or "*" for all. These routes
	// also accept their hosts, as behind a reverse proxy. The application still sends its own
	// CORS headers. The cluster API ignores the option. Default: only the route's own origin.
	TrustedOrigins []string
	// Services are addresses of the application on this node, by name. Other nodes find
	// them in [Node.Services]. An address is host:port, or :port for the host at which
	// others reach this node. At most 16.
	Services map[string]string
	// Zone names the failure domain of the node, such as a rack. The copies of a
	// partition are spread over the zones. Nodes without a zone share the zone "".
	Zone string
	// Distant means that the node is far from the others on purpose. It then stays in the in-sync
	// sets and keeps its primaries, although its links are much slower: see [ClusterKit.SlowNodes].
	Distant bool
	// Weight is the capacity of the node relative to the others, 1 to 1000. It counts
	// only when the node joins; [ClusterKit.SetWeight] changes it later. Default 1.
	Weight int
	// ExternalHTTP means that the application serves [ClusterKit.Handler] on HTTPAddr
	// itself. HTTPAddr then needs an explicit port.
	ExternalHTTP bool
	// ManagedReplication means that a storage engine decides the in-sync sets and hands
	// primaries over, as that of package kvstore does. Applications leave it false.
	// Then a replica is in sync when its hooks have returned, a node that dies leaves the
	// in-sync sets, and primaries are handed over automatically. It must be the same on all nodes.
	ManagedReplication bool
	// VolatileStore means that the data of the application are lost when the process
	// ends, for example because they are in memory. Without it, such an application can
	// lose acknowledged writes: a node that restarts empty can become the primary while
	// the node with the data is cut off. With it, the node has a new [ClusterKit.StoreID]
	// after each restart, is never elected for data that it has lost, and copies them
	// again. If all in-sync copies of a partition are lost in this way, the partition
	// starts empty; see [ClusterKit.OnPartitionChange].
	//
	// A rolling restart does not depend on the option. With any hook, GET /readyz fails until
	// a node has its data, and [ClusterKit.Shutdown] hands over a last replica.
	VolatileStore bool
	// ExplicitAcknowledge is for applications that copy data in the background. A copy
	// is complete when the application calls [ClusterKit.Acknowledge], not when the
	// hooks return. It cannot be combined with ManagedReplication.
	ExplicitAcknowledge bool
	// ReReplicationDelay is how long the cluster waits for a dead node before it makes
	// the node's copies again on other nodes. If the node returns within this time, only
	// its own copies have to be updated. A partition that stays below Config.MinInSync
	// for five seconds gets temporary replicas meanwhile. If the nodes have different
	// delays, the longest applies. Default one minute.
	ReReplicationDelay time.Duration

	// Companion starts a small second process of this program, which proves to the other
	// nodes that this one has crashed or was killed. They then take over at once, without
	// waiting for its lease. It needs a call of [RunCompanion] in main, and about 4 MB of
	// memory. It has no effect with a custom Network.
	//
	// Writes that the node has sent to replicas before its end can arrive there after the
	// next primary is elected. Without ManagedReplication, replicas must therefore refuse
	// writes of an earlier [Partition.Epoch].
	Companion bool

	// Token secures the traffic between the nodes with TLS 1.3. All nodes need the same
	// token. Each derives its certificate from it, and only accepts nodes that have done
	// the same. So a program that knows the token can do everything that a node can. The
	// cluster API then needs the token on every address, also on loopback and with ExternalHTTP.
	//
	// Use 16 characters or more that cannot be guessed. To replace a token on a running
	// cluster, see [ClusterKit.SetToken].
	Token string
	// GetCertificate returns the certificate that clients see on HTTPAddr, as in
	// [tls.Config]. It needs a Token. Default: a certificate that only clients with the
	// fingerprint of the cluster's authority trust.
	//
	// The node also calls it every five seconds, without a server name and for the names of the
	// node and its clients. [ClusterKit.Warnings], the log and the metrics then report a
	// certificate that expires soon or cannot be used.
	GetCertificate func(*tls.ClientHelloInfo) (*tls.Certificate, error)
	// Insecure allows addresses other than loopback without a Token. Any client that
	// reaches them can then change the cluster. With a Token, it only lets clients use
	// the cluster API without it. Use it only on networks that only trusted machines
	// can reach.
	//
	// HTTPAddr does not need it with ExternalHTTP, because the application then
	// controls access to the API. Neither address needs it with a custom Network.
	Insecure bool

	// Logger receives the log messages, in order and from a goroutine of the node. So a logger
	// that blocks holds up nothing: the node keeps the newest 10,000 lines or 4 MiB, and counts
	// the others as dropped. [ClusterKit.Stop] waits for the queued lines unless the logger has
	// stalled. The process survives SIGPIPE while the node writes a line. Default: [slog.Default].
	Logger *slog.Logger
	// Registerer receives the metrics, whose names start with "clusterkit_". Default: a
	// registry of this node's own.
	Registerer prometheus.Registerer
	// Gatherer provides the metrics that GET /metrics returns. Default: Registerer, if
	// it is also a Gatherer.
	Gatherer prometheus.Gatherer

	// Network is what the node uses to listen and to dial. Default: TCP.
	Network Network
	// Clock measures leases. Replace it only in tests. Timers always follow Go's own
	// clock; this one only tells how much time has passed. Default: the clock of the
	// machine, including the time that it was suspended.
	Clock Clock
	// Machine replaces the disk and the time of day of a store on this node. Only package
	// clustertest can set it. Default: the real machine.
	Machine machine.Machine
}

// The defaults of [Config] and [Options].
const (
	DefaultClusterName        = control.DefaultClusterName
	DefaultPartitionCount     = control.DefaultPartitionCount
	DefaultReplicationFactor  = control.DefaultReplicationFactor
	DefaultLeaseDuration      = control.DefaultLeaseDuration
	DefaultReReplicationDelay = control.DefaultReReplicationDelay
)

// Validate checks the options. The error names the first invalid field and matches [ErrOptions].
func (o Options) Validate() error { return control.Options(o).Validate() }

// Check is like [Options.Validate], and also compares the options with the data directory. It
// writes and locks nothing, so the node may be running. It does not read the Raft log or ask
// other nodes. The errors match [ErrOptions], [ErrDataDir] or [ErrNoCluster].
func (o Options) Check() error { return control.Options(o).Check() }
