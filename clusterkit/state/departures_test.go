package state_test

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// withoutN3 takes the copy of n3 out of the in-sync set.
func withoutN3(t *testing.T, m *topology.Map) *topology.Map {
	t.Helper()
	p := &m.Partitions[0]
	inSync := statetest.Without(p.InSync, statetest.Member(t, p, "n3"))
	return statetest.Apply(t, m, state.ChangeInSync{InSyncChange: state.InSyncChange{Epoch: p.Epoch, Version: p.Version, InSync: inSync}})
}

func TestWhatEndsADeparture(t *testing.T) {
	m := withoutN3(t, statetest.ThreeNodes(t))
	confirmed := func(store string, version uint64) *topology.Map {
		return statetest.Apply(t, m, state.ConfirmDepartures{Store: store, MapVersion: version})
	}
	old := *statetest.ThreeNodes(t)
	old.Protocol = protocol.FollowerReads - 1
	for name, tt := range map[string]struct {
		m    *topology.Map
		want int
	}{
		"nothing":                          {m, 1},
		"its node confirms":                {confirmed("s3", m.Version), 0},
		"its node confirms an earlier map": {confirmed("s3", m.Version-1), 1},
		"another node confirms":            {confirmed("s2", m.Version), 1},
		"the leader confirms":              {confirmed("", m.Version), 0},
		"its session ends":                 {statetest.Lose(m, t, "n3"), 0},
		"the primary's session ends":       {statetest.Lose(m, t, "n1"), 1},
		"its session had ended before":     {withoutN3(t, statetest.Lose(statetest.ThreeNodes(t), t, "n3")), 0},
		"an older protocol":                {withoutN3(t, &old), 0},
	} {
		if got := tt.m.Partitions[0].Departures; len(got) != tt.want {
			t.Errorf("%s: the departures are %+v, want %d", name, got, tt.want)
		}
	}
}
