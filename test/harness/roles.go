package harness

import (
	"context"
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/faults/nemesis"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// InSyncSets returns the number of in-sync sets that contain a node.
func InSyncSets(s *client.Status, node string) int { return nemesis.InSyncSets(s, node) }

// HasAllRoles reports whether a node leads a partition, and is in all in-sync sets.
func HasAllRoles(s *client.Status, node string) bool {
	return InSyncSets(s, node) == len(s.Partitions) && slices.ContainsFunc(s.Partitions, func(p client.Partition) bool { return p.Primary == node })
}

// HasNoRole reports whether a node does not lead Raft, and is in no in-sync set. A primary is always in sync.
func HasNoRole(s *client.Status, node string) bool {
	return s.Leader != "" && s.Leader != node && InSyncSets(s, node) == 0
}

// LoggedVerdict is a log line which says that a node is degraded.
type LoggedVerdict struct{ Node, Reason, Line string }

var verdictLine = regexp.MustCompile(`(?m)^.*a node is degraded.* degraded_node=(\S+) reason=(\S+).*$`)

// LoggedVerdicts returns the verdicts in the logs of all nodes. Polling the status could miss a short one.
func LoggedVerdicts(t *testing.T, c *localcluster.Cluster) (verdicts []LoggedVerdict) {
	t.Helper()
	for _, n := range c.Nodes() {
		log, err := os.ReadFile(n.LogFile)
		must(t, "read the log", err)
		for _, match := range verdictLine.FindAllStringSubmatch(string(log), -1) {
			verdicts = append(verdicts, LoggedVerdict{Node: match[1], Reason: match[2], Line: n.ID + ": " + match[0]})
		}
	}
	return verdicts
}

// PartitionVersions returns the version of each partition. It rises with each change of a role.
func PartitionVersions(t *testing.T, ctx context.Context, c *localcluster.Cluster) (versions []uint64) {
	t.Helper()
	body, err := Get(ctx, "http://"+c.Endpoints()[0]+"/partitions")
	must(t, "read the partitions", err)
	var list struct{ Partitions []struct{ Version uint64 } }
	must(t, "decode the partitions", json.Unmarshal(body, &list))
	for _, p := range list.Partitions {
		versions = append(versions, p.Version)
	}
	if len(versions) == 0 || versions[0] == 0 {
		t.Fatalf("the partitions have the versions %v", versions)
	}
	return versions
}
