package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/hostport"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	// startupInterval is how often a starting node checks the cluster.
	startupInterval = 500 * time.Millisecond
	// startupPatience is how long a starting node waits before it prints what it is waiting for.
	startupPatience = 5 * time.Second
)

// startingNode is the part of [clusterkit.ClusterKit] that shows how far the startup is.
type startingNode interface {
	Map() *clusterkit.Map
	HoldsLease() bool
}

// announceReady prints the last line of the startup, once every partition is available:
//
//	Cluster is ready (nodes up: 3 of 3). Console: http://127.0.0.1:8080
//
// Each change of the cluster map causes more log lines, so announceReady also waits for the map to
// stop changing. A long rebalance delays the line by at most startupPatience.
func announceReady(ctx context.Context, w io.Writer, node startingNode, consoleURL string) {
	started := time.Now()
	lastUnavailable := started
	var lastVersion uint64
	var reported string
	for sleep.For(ctx, startupInterval) == nil {
		m := node.Map()
		if reason := waitingFor(m, node.HoldsLease()); reason != "" {
			lastUnavailable = time.Now()
			if reason != reported && time.Since(started) >= startupPatience {
				fmt.Fprintln(w, reason)
				reported = reason
			}
			continue
		}
		if m.Version == lastVersion || time.Since(lastUnavailable) >= startupPatience {
			fmt.Fprintf(w, "Cluster is ready (%s). Console: %s\n", nodesUp(m), consoleURL)
			return
		}
		lastVersion = m.Version
	}
}

// waitingFor says why the cluster cannot serve all keys through this node. It returns "" if it can.
// No result contains the word "ready", because scripts search for that.
func waitingFor(m *clusterkit.Map, holdsLease bool) string {
	switch {
	case m == nil || !holdsLease:
		return "Waiting for a Raft leader: start the other nodes, and check JOIN_ADDR and the network between the nodes."
	case m.Health().Unavailable > 0:
		return fmt.Sprintf("Waiting for replicas (%s): some partitions have too few in sync. Start any missing nodes; kvctl status has the details.", nodesUp(m))
	default:
		return ""
	}
}

func nodesUp(m *clusterkit.Map) string {
	up := len(m.Nodes) - m.Health().DeadNodes
	return fmt.Sprintf("nodes up: %d of %d", up, len(m.Nodes))
}

// consoleURL returns the URL of the console of a node that advertises this HTTP address.
//
// A container advertises a name that its host cannot resolve, such as node-1:8080. If HOST_NAMES
// starts with a loopback name, the port is published on the host, and the URL uses that name.
func (c *config) consoleURL(advertised string) string {
	host, port, _ := net.SplitHostPort(advertised)
	listenHost, _, _ := net.SplitHostPort(c.control.HTTPAddr)
	names, _ := hostport.ParseNames(c.store.HostNames) // validate has checked them
	if first := names.First(); first != "" && loopback(first) && net.ParseIP(listenHost).IsUnspecified() {
		host = first
	}
	if c.store.Anonymous {
		return "http://" + net.JoinHostPort(host, port)
	}
	return "https://" + net.JoinHostPort(host, port)
}
