package main

import (
	"errors"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore"
)

func TestReportListsOnlyTransactionsWhoseDecisionIsLost(t *testing.T) {
	var (
		inSync     = clusterkit.RecoveredPartition{Nodes: []string{"a"}, Loss: clusterkit.LossPossible}
		elsewhere  = clusterkit.RecoveredPartition{Nodes: []string{"b"}, Loss: clusterkit.LossPossible}
		behind     = clusterkit.RecoveredPartition{Nodes: []string{"a"}, Loss: clusterkit.LossLikely}
		bothBehind = clusterkit.RecoveredPartition{Nodes: []string{"a", "b"}, Loss: clusterkit.LossLikely}
		gone       = clusterkit.RecoveredPartition{Loss: clusterkit.LossTotal}
	)
	written := engine.LogEnd{Last: partition.Position{Epoch: 1, LSN: 1}}
	for name, tc := range map[string]struct {
		keys, home      clusterkit.RecoveredPartition
		decided, listed bool
	}{
		"the home is in sync":                   {inSync, inSync, false, false},
		"the home is in sync on another node":   {inSync, elsewhere, false, false},
		"the home is gone":                      {inSync, gone, false, true},
		"a copy that is given up has decided":   {inSync, gone, true, true},
		"the home is behind":                    {inSync, behind, false, true},
		"the home is behind, but has decided":   {inSync, behind, true, false},
		"another copy of the home may lead":     {inSync, bothBehind, true, true},
		"the keys are behind":                   {behind, inSync, false, true},
		"the keys are behind, but will be sent": {behind, inSync, true, false},
		"the copy with the keys is given up":    {elsewhere, gone, false, false},
	} {
		tc.keys.ID, tc.home.ID = "partition-0", "partition-1"
		got := recoveryReport{
			Recovery: &clusterkit.Recovery{NodeID: "a", Survivors: []string{"a", "b"}, Partitions: []clusterkit.RecoveredPartition{tc.keys, tc.home}},
			Logs:     map[uint32]engine.LogEnd{0: written, 1: written},
			Intents:  []kvstore.Intent{{Transaction: "1.2.3", Home: 1, Keys: []string{"ann\x1b[2J\n\u202e\xff"}, Decided: tc.decided}},
		}.String()
		if strings.Contains(got, `partition-0  "ann\x1b[2J\n\u202e\xff"`) != tc.listed || strings.Contains(got, "half applied") != tc.listed {
			t.Errorf("%s: want listed = %t:\n%s", name, tc.listed, got)
		}
	}
}

func TestReportSaysThatItCannotListTransactions(t *testing.T) {
	got := recoveryReport{Recovery: &clusterkit.Recovery{}, IntentsErr: errors.New("a damaged table")}.String()
	if !strings.Contains(got, "cannot list them: a damaged table") {
		t.Errorf("the report is\n%s", got)
	}
}
