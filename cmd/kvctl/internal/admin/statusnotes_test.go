package admin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

func TestStatusOfALargeClusterStaysShort(t *testing.T) {
	long := strings.Repeat("the loss of a zone ", 12) + "would stop the cluster"
	s := &client.Status{Leader: "node-1", MinInSync: 2, Voters: []string{"node-1", "node-11", "node-3"}}
	s.Warnings = []api.Warning{
		{Node: "node-1", Message: long, Cluster: true},
		{Node: "node-10", Message: "the disk is full"},
		{Node: "node-2", Message: "the disk is full"},
	}
	for i := range 24 {
		id := fmt.Sprint("node-", i+1)
		s.Nodes = append(s.Nodes, client.Node{ID: id, Zone: string("abc"[i%3]), Alive: i%3 != 2})
		s.Warnings = append(s.Warnings, api.Warning{Node: id, Message: "INSECURE is set"})
	}
	for i := range 256 {
		reason := "writes need 2 in-sync copies, 1 left"
		if i >= 200 {
			reason = fmt.Sprint("writes wait for node-", i%14)
		}
		s.Partitions = append(s.Partitions, client.Partition{ID: fmt.Sprint("partition-", i), Blocked: reason})
	}

	var piped, shown strings.Builder
	if err := printTable(&piped, s); err != nil {
		t.Fatalf("print: %v", err)
	}
	for _, want := range []string{
		"\nRaft voters: node-1 (a), node-3 (c, DOWN), node-11 (b)\n",
		"\nWarning: " + long + "\n",
		"\nWarning from node-2, node-10: the disk is full\n",
		"\nWarning from all 24 nodes: INSECURE is set\n",
		"\n  partition-0, partition-1, partition-2 and 197 more accept no writes: writes need 2 in-sync copies, 1 left\n",
		"\n  28 more for other reasons",
	} {
		if strings.Count(piped.String(), want) != 1 {
			t.Errorf("the status must have %q once:\n%s", want, &piped)
		}
	}
	if lines := strings.Count(piped.String(), "\n"); lines > 50 {
		t.Errorf("the status has %d lines:\n%s", lines, &piped)
	}

	if err := printTable(session.Terminal{Device: &shown}, s); err != nil {
		t.Fatalf("print: %v", err)
	}
	if strings.Contains(shown.String(), long) || !strings.Contains(strings.ReplaceAll(shown.String(), "\n  ", " "), long) {
		t.Errorf("on a terminal, the long warning must wrap between words:\n%s", &shown)
	}
}
