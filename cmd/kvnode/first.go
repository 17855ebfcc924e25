package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"

	"github.com/skshohagmiah/clusterkit/clusterkit"
)

// firstNodeID is the ID of a node without cluster settings.
const firstNodeID = "node-1"

// clusterSettings show that a node is meant for a particular cluster. If such a node created
// its own, a forgotten JOIN_ADDR or a lost disk would split the data.
var clusterSettings = []string{
	"NODE_ID", "BOOTSTRAP", "JOIN_ADDR", "CLUSTER_NAME", "PARTITION_COUNT", "REPLICATION_FACTOR", "MIN_IN_SYNC",
	"LEASE_DURATION", "ZONE", "WEIGHT", "ADVERTISE_ADDR", tokenSetting, "JOIN_TOKEN_FILE", "INSECURE",
}

// defaultToFirstNode makes a new node without cluster settings the first node of a cluster
// that grows. That node keeps its ID when it gets such settings later.
func (c *config) defaultToFirstNode(from sources) {
	if from["NODE_ID"] != "" {
		return
	}
	node := c.literals.node
	if node == nil || node.ClusterUUID == "" {
		c.needsID = c.clusterSetting(from)
	} else if !node.Founder || node.Config.PendingMinInSync == 0 {
		c.needsID = fmt.Sprintf("DATA_DIR has the data of %q", node.ID)
	}
	if c.needsID == "" {
		c.control.NodeID = firstNodeID
		c.control.Grow = true
	}
}

// clusterSetting says which cluster setting the node has, or returns "".
func (c *config) clusterSetting(from sources) string {
	for _, name := range clusterSettings {
		if from[name] != "" {
			return name + " is set"
		}
	}
	for _, l := range c.listenAddrs() {
		if host, _, _ := net.SplitHostPort(*l.addr); !loopback(host) {
			return l.name + " is not loopback"
		}
	}
	if exists(filepath.Join(c.control.DataDir, tokenFile)) {
		return "DATA_DIR has the token of a cluster"
	}
	return ""
}

// welcome prints how to reach the first node and how safe its data is, once it serves.
func (c *config) welcome(ctx context.Context, w io.Writer, ck *clusterkit.ClusterKit) {
	if ck.Ready(ctx) != nil {
		return
	}
	self, m := ck.Self(), ck.Map()
	scheme := "https"
	if c.store.Anonymous {
		scheme = "http"
	}
	text := fmt.Sprintf("\n%s is ready, with PID %d.\n  HTTP and console  %s://%s\n", self.ID, os.Getpid(), scheme, self.IP)
	if c.store.RedisAddr != "" {
		text += fmt.Sprintf("  Redis clients     %s\n", c.store.RedisAddr)
	}
	text += fmt.Sprintf("  Raft              %s\n  Data              %s\n", self.RaftAddr, c.control.DataDir)
	if c.JoinTokenFile != "" {
		text += fmt.Sprintf("  JOIN_TOKEN        in %s; other nodes and kvctl need it\n", c.JoinTokenFile)
	}
	if len(m.Nodes) == 1 {
		text += "It has one copy of the data, which is lost with this disk.\n"
		if factor := m.Config.ReplicationFactor; factor > 1 {
			text += fmt.Sprintf("It grows to %d copies when nodes join, such as:\n  %s\n", factor, c.joinCommand(self))
		}
	}
	fmt.Fprintln(w, text)
}

// joinCommand returns a command that starts a second node on this machine.
func (c *config) joinCommand(first clusterkit.Node) string {
	host, _, _ := net.SplitHostPort(first.RaftAddr)
	command := fmt.Sprintf("NODE_ID=node-2 HTTP_ADDR=:8081 RAFT_ADDR=%s DATA_DIR=data-2 JOIN_ADDR=%s kvnode", net.JoinHostPort(host, "9002"), first.IP)
	switch {
	case c.control.Token != "":
		return "JOIN_TOKEN=... " + command
	case c.control.Insecure:
		return "INSECURE=true " + command
	default:
		return command
	}
}
