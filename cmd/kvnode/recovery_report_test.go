package main

import (
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/engine/partition"
)

func TestReportTrustsTheLogOverTheMap(t *testing.T) {
	here := []string{"a"}
	r := recoveryReport{
		Recovery: &clusterkit.Recovery{
			NodeID: "a", Survivors: here, Lost: []string{"b", "c"}, Config: clusterkit.Config{MinInSync: 2},
			Partitions: []clusterkit.RecoveredPartition{
				{ID: "ahead", Epoch: 3, Nodes: here, Loss: clusterkit.LossPossible},
				{ID: "without-log", Epoch: 3, Nodes: here, Loss: clusterkit.LossNone},
				{ID: "elsewhere", Epoch: 3, Loss: clusterkit.LossTotal},
			},
		},
		Logs: map[uint32]engine.LogEnd{0: {Last: partition.Position{Epoch: 5, LSN: 42}, Promise: 5}},
	}
	got := strings.Join(strings.Fields(r.String()), " ")
	for _, want := range []string{
		"ahead in sync a 5 42 only if the lost nodes went on", "without-log out of sync a 3 0 probably", "elsewhere none - 3 0 all",
		"They did run on", "start EMPTY", "must stay off: b,c", "Nothing was changed",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in:\n%s", want, r)
		}
	}
}
