package kvstore

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/skshohagmiah/clusterkit"
)

// The defaults of [New], which are those of kvnode.
const (
	defaultNodeID   = "node-1"
	defaultHTTPAddr = ":8080"
	defaultRaftAddr = "127.0.0.1:9001"
	// reReplicationDelay is the time for which a dead node keeps its copies. A node
	// that restarts in this time catches up instead of being replaced.
	reReplicationDelay = 5 * time.Minute
)

// ControlOptions returns control with every option that the store needs. [New] calls it. A
// program that creates the ClusterKit itself calls it before [Attach].
func ControlOptions(control clusterkit.Options, o Options) clusterkit.Options {
	control.ExternalHTTP = true
	control.ManagedReplication = true
	control.Config = new(*cmp.Or(control.Config, new(clusterkit.Config)))
	control.Config.Hash = cmp.Or(control.Config.Hash, clusterkit.HashCRC16Slots)
	control.DataDir = cmp.Or(control.DataDir, o.DataDir)
	control.ReReplicationDelay = cmp.Or(control.ReReplicationDelay, reReplicationDelay)
	control.HostNames = strings.Trim(control.HostNames+","+o.HostNames, ",")
	control.Logger = cmp.Or(control.Logger, o.Logger)
	if control.Registerer == nil {
		control.Registerer = o.Registerer
	}
	if control.Registerer == nil {
		control.Registerer = prometheus.NewRegistry()
		control.Registerer.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	}
	services := map[string]string{}
	for _, p := range ports(&control, &o, new(Listeners)) {
		if p.service != "" && *p.addr != "" {
			services[p.service] = p.published(control)
		}
	}
	if service, addr, _ := redisAdvertised(o); addr != "" { // checkStore reports a bad one
		services[service] = addr
	}
	maps.Copy(services, control.Services) // the caller may know a better address, such as a proxy's
	control.Services = services
	return control
}

// withDefaults fills in what a node needs to run alone. A node without a JoinAddr begins a
// cluster that grows, unless the caller bootstraps one with a MinInSync of its choice.
func withDefaults(control clusterkit.Options) clusterkit.Options {
	control.HTTPAddr = cmp.Or(control.HTTPAddr, defaultHTTPAddr)
	control.RaftAddr = cmp.Or(control.RaftAddr, defaultRaftAddr)
	if control.JoinAddr == "" {
		control.NodeID = cmp.Or(control.NodeID, defaultNodeID)
		control.Grow = control.Grow || !control.Bootstrap || control.Config == nil || control.Config.MinInSync == 0
	}
	return control
}

// checkStore refuses the options that [Open] tolerates, but a [Store] does not.
func checkStore(control clusterkit.Options, o Options) error {
	switch {
	case control.NodeID == "":
		return errOption("NodeID", "it is empty, and only a node without JoinAddr has a default: set an ID that no other node has")
	case control.DataDir != "" && o.DataDir != "" && !sameDir(control.DataDir, o.DataDir):
		return errOption("DataDir", "it is %q in clusterkit.Options and %q in kvstore.Options: set only one of them", control.DataDir, o.DataDir)
	case control.VolatileStore:
		return errOption("VolatileStore", "the store keeps its data on disk: leave it out")
	case control.Insecure && control.Token != "":
		return errOption("Insecure", "it cannot be combined with a Token: leave it out, and set Anonymous if clients need no credentials")
	}
	if err := o.Validate(); err != nil {
		return err
	}
	mayBeExposed := control.Token != "" || control.Insecure || control.Network != nil
	for _, p := range ports(&control, &o, new(Listeners)) {
		if *p.addr == "" {
			continue
		}
		host, _, err := net.SplitHostPort(p.listenAddr(control))
		if err != nil {
			return errOption(p.field, "%q is not host:port: use an address like 127.0.0.1:8080", *p.addr)
		}
		if !mayBeExposed && host != "localhost" && !net.ParseIP(host).IsLoopback() {
			return errOption(p.field, "%q is not loopback, and any client that reaches it could read and change everything: set a Token in clusterkit.Options, or listen on 127.0.0.1", p.listenAddr(control))
		}
	}
	return nil
}

func errOption(field, format string, args ...any) error {
	return fmt.Errorf("%w %s: %w", clusterkit.ErrOptions, field, fmt.Errorf(format, args...))
}
