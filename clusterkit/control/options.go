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

// Options configure one node. The type of this name in the root package has the same fields, and
// documents them.
type Options struct {
	NodeID                  string
	NodeName                string
	HTTPAddr                string
	RaftAddr                string
	JoinAddr                string
	Bootstrap               bool
	DataDir                 string
	Config                  *topology.Config
	BootstrapPartitionCount int
	Grow                    bool
	AdvertiseAddr           string
	HostNames               string
	TrustedOrigins          []string
	Services                map[string]string
	Zone                    string
	Distant                 bool
	Weight                  int
	ExternalHTTP            bool
	ManagedReplication      bool
	VolatileStore           bool
	ExplicitAcknowledge     bool
	ReReplicationDelay      time.Duration
	Companion               bool
	Token                   string
	GetCertificate          func(*tls.ClientHelloInfo) (*tls.Certificate, error)
	Insecure                bool
	Logger                  *slog.Logger
	Registerer              prometheus.Registerer
	Gatherer                prometheus.Gatherer
	Network                 Network
	Clock                   Clock
	Machine                 machine.Machine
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
