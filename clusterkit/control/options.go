package control

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/companion"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/hostport"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/machine"
)

// Options configure one node. NodeID, HTTPAddr, RaftAddr and DataDir are required.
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
	// [fault.ErrSecondCluster]. With a JoinAddr, it also waits for nodes that are down.
	Bootstrap bool
	// DataDir stores the identity of the node and its Raft log. Only one process can
	// use it at a time.
	DataDir string
	// Config is the configuration of a new cluster. Nodes that join do not need it. If
	// they set a cluster name, partition count or hash that differs from the cluster's,
	// they refuse to start or to join.
	Config *topology.Config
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
	// need them too: see [Plane.IsForeignHost]. At most 100.
	HostNames string
	// TrustedOrigins are the web origins whose pages may send changes to the routes of
	// [Plane.HandleFunc], such as "https://app.example.com", or "*" for all. These routes
	// also accept their hosts, as behind a reverse proxy. The application still sends its own
	// CORS headers. The cluster API ignores the option. Default: only the route's own origin.
	TrustedOrigins []string
	// Services are addresses of the application on this node, by name. Other nodes find
	// them in [topology.Node.Services]. An address is host:port, or :port for the host at which
	// others reach this node. At most 16.
	Services map[string]string
	// Zone names the failure domain of the node, such as a rack. The copies of a
	// partition are spread over the zones. Nodes without a zone share the zone "".
	Zone string
	// Distant means that the node is far from the others on purpose. It then stays in the in-sync
	// sets and keeps its primaries, although its links are much slower: see [Plane.SlowNodes].
	Distant bool
	// Weight is the capacity of the node relative to the others, 1 to 1000. It counts
	// only when the node joins; [Plane.SetWeight] changes it later. Default 1.
	Weight int
	// ExternalHTTP means that the application serves [Plane.Handler] on HTTPAddr
	// itself. HTTPAddr then needs an explicit port.
	ExternalHTTP bool
	// ManagedReplication means that the application replicates its data itself. It
	// decides the in-sync sets with [Plane.ProposeInSync] and hands primaries over
	// with [Plane.Transfer]. Without it, a copy is in sync when its hooks have
	// returned, a node that dies leaves the in-sync sets, and primaries are handed over
	// automatically. It must be the same on all nodes.
	ManagedReplication bool
	// VolatileStore means that the data of the application are lost when the process
	// ends, for example because they are in memory. Without it, such an application can
	// lose acknowledged writes: a node that restarts empty can become the primary while
	// the node with the data is cut off. With it, the node has a new [Plane.StoreID]
	// after each restart, is never elected for data that it has lost, and copies them
	// again. If all in-sync copies of a partition are lost in this way, the partition
	// starts empty; see [Plane.OnPartitionChange].
	//
	// A rolling restart does not depend on the option. With any hook, GET /readyz fails until
	// a node has its data, and [Plane.Shutdown] hands over a last replica.
	VolatileStore bool
	// ExplicitAcknowledge is for applications that copy data in the background. A copy
	// is complete when the application calls [Plane.Acknowledge], not when the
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
	// writes of an earlier [topology.Partition.Epoch].
	Companion bool

	// Token secures the traffic between the nodes with TLS 1.3. All nodes need the same
	// token. Each derives its certificate from it, and only accepts nodes that have done
	// the same. So a program that knows the token can do everything that a node can. The
	// cluster API then needs the token on every address, also on loopback and with ExternalHTTP.
	//
	// Use 16 characters or more that cannot be guessed. To replace a token on a running
	// cluster, see [Plane.SetToken].
	Token string
	// GetCertificate returns the certificate that clients see on HTTPAddr, as in
	// [tls.Config]. It needs a Token. Default: a certificate that only clients with the
	// fingerprint of the cluster's authority trust.
	//
	// The node also calls it every five seconds, without a server name and for the names of the
	// node and its clients. [Plane.Warnings], the log and the metrics then report a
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
	// the others as dropped. [Plane.Stop] waits for the queued lines unless the logger has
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

// Defaults of [topology.Config].
const (
	DefaultClusterName       = "clusterkit"
	DefaultPartitionCount    = 16
	DefaultReplicationFactor = 3
	DefaultLeaseDuration     = time.Second
	// DefaultReReplicationDelay is the default of [Options.ReReplicationDelay].
	DefaultReReplicationDelay = time.Minute
)

const (
	maxZone     = 64
	maxServices = 16
)

// Validate checks the options. The error names the first invalid field and matches
// [fault.ErrOptions].
func (o Options) Validate() error {
	_, err := o.resolve()
	return err
}

// settings are valid options with the defaults filled in.
type settings struct {
	Options
	joinAddrs []string
	hostNames hostport.Names
	origins   *httpkit.TrustedOrigins
	// advertiseHTTP and advertiseRaft are the hosts at which other nodes reach this
	// one.
	advertiseHTTP, advertiseRaft string
	// wanted contains the fields of Config that were set. The others are zero.
	wanted topology.Config
}

func (o Options) resolve() (settings, error) {
	s := settings{Options: o}
	if !raftnode.NodeIDPattern.MatchString(o.NodeID) {
		return s, fault.Option("NodeID", "%q is not a node ID: use 1 to 64 letters, digits, dots, dashes or underscores", o.NodeID)
	}
	if s.NodeName == "" {
		s.NodeName = o.NodeID
	}
	if o.DataDir == "" {
		return s, fault.Option("DataDir", "it is empty: set a directory for this node's data")
	}
	if err := identity.CheckTokens(o.Token); o.Token != "" && err != nil {
		return s, fault.Option("Token", "%v", err)
	}
	if err := s.resolveAddresses(); err != nil {
		return s, err
	}
	for _, addr := range hostport.List(o.JoinAddr) {
		if host, _, err := splitAddr("JoinAddr", addr); err != nil {
			return s, err
		} else if host == "" || raftnode.IsWildcard(host) {
			return s, fault.Option("JoinAddr", "%q has no host to dial: use host:port of a node's HTTP address", addr)
		}
		s.joinAddrs = append(s.joinAddrs, addr)
	}
	if o.Config != nil {
		s.wanted, s.Config = *o.Config, new(*o.Config)
	}
	if s.wanted.MinInSync == 0 && !o.ManagedReplication {
		s.wanted.MinInSync = 1 // until state.ResolveMinInSync applies the default
	}
	if _, err := configWithDefaults(s.wanted); err != nil {
		return s, err
	}
	if o.BootstrapPartitionCount < 0 || o.BootstrapPartitionCount > topology.MaxPartitions {
		return s, fault.Option("BootstrapPartitionCount", "%d is out of range: use 1 to %d", o.BootstrapPartitionCount, topology.MaxPartitions)
	}
	s.Bootstrap = o.Bootstrap || o.Grow && len(s.joinAddrs) == 0
	if len(o.Zone) > maxZone {
		return s, fault.Option("Zone", "it is longer than %d bytes: use a shorter name", maxZone)
	}
	if o.Weight < 0 || o.Weight > state.MaxWeight {
		return s, fault.Option("Weight", "%d is out of range: use 1 to %d", o.Weight, state.MaxWeight)
	}
	if err := s.resolveServices(); err != nil {
		return s, err
	}
	names, err := hostport.ParseNames(o.HostNames)
	if err != nil {
		return s, fault.Option("HostNames", "%v", err)
	}
	s.hostNames, s.HostNames = names, names.String()
	s.TrustedOrigins = slices.Clone(o.TrustedOrigins)
	if s.origins, err = httpkit.ParseOrigins(o.TrustedOrigins); err != nil {
		return s, fault.Option("TrustedOrigins", "%v", err)
	}
	if o.ManagedReplication && o.ExplicitAcknowledge {
		return s, fault.Option("ExplicitAcknowledge", "it cannot be combined with ManagedReplication, where the primaries decide the in-sync sets: set only one of the two")
	}
	if o.ReReplicationDelay < 0 {
		return s, fault.Option("ReReplicationDelay", "%s is negative: use 1ns for no delay, or 0 for the default", o.ReReplicationDelay)
	}
	s.ReReplicationDelay = cmp.Or(o.ReReplicationDelay, DefaultReReplicationDelay)
	if s.Logger == nil {
		s.Logger = slog.Default()
	}
	if s.Registerer == nil {
		s.Registerer = prometheus.NewRegistry()
	}
	if s.Gatherer == nil {
		s.Gatherer, _ = s.Registerer.(prometheus.Gatherer)
	}
	s.Companion = o.Companion && o.Network == nil
	if s.Companion && !companion.Enabled() {
		return s, fault.Option("Companion", "this program cannot run as a companion: call clusterkit.RunCompanion in the first line of main")
	}
	if s.Network == nil {
		s.Network = machine.TCP{}
	}
	if s.Clock == nil {
		s.Clock = lease.SystemClock{}
	}
	return s, nil
}

func (s *settings) resolveAddresses() error {
	s.RaftAddr, s.HTTPAddr, s.AdvertiseAddr = hostport.Listen(s.RaftAddr), hostport.Listen(s.HTTPAddr), hostport.Host(s.AdvertiseAddr)
	raftHost, raftPort, err := splitAddr("RaftAddr", s.RaftAddr)
	if err != nil {
		return err
	}
	if raftHost == "" {
		raftHost = "127.0.0.1"
	}
	httpHost, httpPort, err := splitAddr("HTTPAddr", s.HTTPAddr)
	if err != nil {
		return err
	}
	if httpHost == "" {
		httpHost = raftHost
	}
	s.RaftAddr = net.JoinHostPort(raftHost, raftPort)
	s.HTTPAddr = net.JoinHostPort(httpHost, httpPort)
	if !s.Insecure && s.Token == "" && s.Network == nil {
		if !raftnode.IsLoopback(s.RaftAddr) {
			return errNotLoopback("RaftAddr", s.RaftAddr)
		}
		if !s.ExternalHTTP && !raftnode.IsLoopback(s.HTTPAddr) {
			return errNotLoopback("HTTPAddr", s.HTTPAddr)
		}
	}
	if s.ExternalHTTP && httpPort == "0" {
		return fault.Option("HTTPAddr", "%q has no fixed port: with ExternalHTTP, set the port that the application serves", s.HTTPAddr)
	}
	s.advertiseRaft, s.advertiseHTTP = raftHost, httpHost
	if s.AdvertiseAddr != "" {
		if raftnode.IsWildcard(s.AdvertiseAddr) || strings.Contains(s.AdvertiseAddr, "/") || hasPort(s.AdvertiseAddr) {
			return fault.Option("AdvertiseAddr", "%q is not a host that other nodes can dial: use a host name or an IP address without a port", s.AdvertiseAddr)
		}
		s.advertiseRaft, s.advertiseHTTP = s.AdvertiseAddr, s.AdvertiseAddr
	}
	if raftnode.IsWildcard(s.advertiseRaft) {
		return fault.Option("AdvertiseAddr", "it is empty and RaftAddr %q is a wildcard: set the host by which other nodes reach this one", s.RaftAddr)
	}
	if raftnode.IsWildcard(s.advertiseHTTP) {
		s.advertiseHTTP = s.advertiseRaft
	}
	return nil
}

func errNotLoopback(field, addr string) error {
	return fault.Option(field, "%q is not loopback, and any client that reaches it can change the cluster: set a Token, or listen on 127.0.0.1", addr)
}

func (s *settings) resolveServices() error {
	if len(s.Services) > maxServices {
		return fault.Option("Services", "there are %d: use at most %d", len(s.Services), maxServices)
	}
	services := make(map[string]string, len(s.Services))
	for name, addr := range s.Services {
		if !raftnode.NodeIDPattern.MatchString(name) {
			return fault.Option("Services", "%q is not a name: use 1 to 64 letters, digits, dots, dashes or underscores", name)
		}
		host, port, err := splitAddr("Services", hostport.Listen(addr))
		switch {
		case err != nil:
			return err
		case host == "":
			host = s.advertiseHTTP
		case raftnode.IsWildcard(host):
			return fault.Option("Services", "%q of %q is a wildcard, which other nodes cannot dial: use a host name, or :%s", addr, name, port)
		}
		services[name] = net.JoinHostPort(host, port)
	}
	s.Services = services
	return nil
}

// configWithDefaults returns the configuration with defaults for its zero fields, or an error
// that names the first invalid field.
func configWithDefaults(c topology.Config) (topology.Config, error) {
	if c.ClusterName == "" {
		c.ClusterName = DefaultClusterName
	}
	if c.PartitionCount == 0 {
		c.PartitionCount = DefaultPartitionCount
	}
	if c.ReplicationFactor == 0 {
		c.ReplicationFactor = DefaultReplicationFactor
	}
	if c.MinInSync == 0 {
		c.MinInSync = state.DefaultMinInSync(c.ReplicationFactor)
	}
	if c.Hash == "" {
		c.Hash = topology.HashXX64
	}
	if c.LeaseDuration == 0 {
		c.LeaseDuration = DefaultLeaseDuration
	}
	return c, state.CheckConfig(c)
}

func splitAddr(field, addr string) (host, port string, err error) {
	if addr == "" {
		return "", "", fault.Option(field, "it is empty: use host:port")
	}
	if strings.Contains(addr, "/") {
		return "", "", fault.Option(field, "%q is not host:port: leave out the scheme and the path", addr)
	}
	host, port, err = net.SplitHostPort(addr)
	if err != nil {
		reason := err.Error()
		if addrErr, ok := errors.AsType[*net.AddrError](err); ok {
			reason = addrErr.Err
		}
		return "", "", fault.Option(field, "%q is not host:port: %s", addr, reason)
	}
	if _, err := net.LookupPort("tcp", port); err != nil || port == "" {
		return "", "", fault.Option(field, "%q has no usable port: use 1 to 65535", addr)
	}
	return host, port, nil
}

func hasPort(host string) bool {
	_, _, err := net.SplitHostPort(host)
	return err == nil
}

// storeOn returns the ID of the application's data on a node with this data directory.
func (s settings) storeOn(dir *datadir.Dir) string {
	if s.VolatileStore {
		return state.VolatilePrefix + uuid.NewString()
	}
	return dir.Identity().Store
}

// Network is what a node uses to listen and to dial. It carries all traffic between
// nodes, the HTTP API and join requests. The methods work like those of
// [net.ListenConfig] and [net.Dialer], and network is always "tcp". They may be called
// concurrently.
//
// A Network may also have the method LookupHost of [net.Resolver]. A name in JoinAddr
// with several addresses then stands for all of them.
//
// A Network receives host names unresolved. Only the default network falls back to the last
// known addresses of a name when DNS fails.
type Network interface {
	// Listen opens a listener on host:port. Port 0 selects a free port, which the
	// address of the listener then contains.
	Listen(network, address string) (net.Listener, error)
	// DialContext connects to host:port.
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// Clock measures how much time has passed, for leases. It must never go back or be
// adjusted, must include the time that the machine is suspended, and may be at most one
// percent too fast or too slow. Leases are not safe with other clocks. Readings from
// different machines or boots cannot be compared. Now may be called concurrently.
type Clock interface {
	Now() time.Duration
}

// newConfig returns the configuration of a cluster that this node creates.
func (s *settings) newConfig() (topology.Config, error) {
	wanted := s.wanted
	wanted.PartitionCount = cmp.Or(wanted.PartitionCount, s.BootstrapPartitionCount)
	config, err := configWithDefaults(wanted)
	if err == nil && s.Grow {
		config = state.Growing(config)
	}
	return config, err
}
