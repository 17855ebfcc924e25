package main

import (
	"fmt"
	"net"
	"path/filepath"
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
	node := c.stored
	if node == nil || node.ClusterUUID == "" {
		c.needsID = c.clusterSetting(from)
	} else if grows := node.Founder && node.Config.PendingMinInSync != 0; !grows && !c.hasRejoined(node.ID) {
		c.needsID = fmt.Sprintf("DATA_DIR has the data of %q", node.ID)
	}
	if c.needsID == "" {
		c.control.NodeID = firstNodeID
		c.control.Grow = true
	}
}

// hasRejoined reports whether the node in DATA_DIR is a first node that its cluster has called for.
func (c *config) hasRejoined(nodeID string) bool {
	return nodeID == firstNodeID && exists(filepath.Join(c.control.DataDir, calledFile))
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
