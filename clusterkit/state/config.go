package state

import (
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// Bounds of a configuration and of a node.
const (
	minLeaseDuration     = 100 * time.Millisecond
	maxReplicationFactor = 16
	MaxWeight            = 1000
)

// CheckConfig returns an error that names the first invalid field.
func CheckConfig(c topology.Config) error {
	switch {
	case len(c.ClusterName) > 128:
		return fault.Option("Config.ClusterName", "it is longer than 128 bytes: use a shorter name")
	case c.PartitionCount < 1 || c.PartitionCount > topology.MaxPartitions:
		return fault.Option("Config.PartitionCount", "%d is out of range: use 1 to %d", c.PartitionCount, topology.MaxPartitions)
	case c.ReplicationFactor < 1 || c.ReplicationFactor > maxReplicationFactor:
		return fault.Option("Config.ReplicationFactor", "%d is out of range: use 1 to %d", c.ReplicationFactor, maxReplicationFactor)
	case c.MinInSync < 1 || c.MinInSync > c.ReplicationFactor:
		return fault.Option("Config.MinInSync", "%d is out of range: use 1 to the replication factor, %d", c.MinInSync, c.ReplicationFactor)
	case c.PendingMinInSync != 0 && (c.PendingMinInSync <= c.MinInSync || c.PendingMinInSync > c.ReplicationFactor):
		return fault.Option("Config.PendingMinInSync", "%d is out of range: leave it out, and set the option Grow", c.PendingMinInSync)
	case c.Hash != topology.HashXX64 && c.Hash != topology.HashCRC16Slots:
		return fault.Option("Config.Hash", "%q is not a hash function: use %q or %q", c.Hash, topology.HashXX64, topology.HashCRC16Slots)
	case c.LeaseDuration < minLeaseDuration || c.LeaseDuration > time.Minute:
		return fault.Option("Config.LeaseDuration", "%s is out of range: use %s to 1m", c.LeaseDuration, minLeaseDuration)
	}
	return nil
}

// ConfigContradiction returns how c differs from the configuration of the cluster, or "".
// Zero fields of c match everything.
func ConfigContradiction(c topology.Config, cluster topology.Config) string {
	switch {
	case c.ClusterName != "" && c.ClusterName != cluster.ClusterName:
		return fmt.Sprintf("Config.ClusterName is %q, but the cluster is called %q: correct the name, or join another cluster", c.ClusterName, cluster.ClusterName)
	case c.PartitionCount != 0 && c.PartitionCount != cluster.PartitionCount:
		return fmt.Sprintf("Config.PartitionCount is %d, but the cluster has %d partitions, which can never change: set %d or leave it out", c.PartitionCount, cluster.PartitionCount, cluster.PartitionCount)
	case c.Hash != "" && c.Hash != cluster.Hash:
		return fmt.Sprintf("Config.Hash is %q, but the cluster uses %q, which can never change: set that or leave it out", c.Hash, cluster.Hash)
	default:
		return ""
	}
}
