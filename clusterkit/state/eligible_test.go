package state_test

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

func TestEligibleReplicaIsElected(t *testing.T) {
	tracked := state.StorageReport{TracksWrites: true}
	suspect := state.StorageReport{TracksWrites: true, Suspect: []string{"partition-0"}}
	evict := func(p *topology.Partition) state.Command {
		member, _ := p.MemberOf("n1")
		return state.RebuildReplica{RebuildReplicaRequest: state.RebuildReplicaRequest{Epoch: p.Epoch, Member: member}}
	}
	revoke := func(p *topology.Partition) state.Command { return state.RevokeEligible{Version: p.Version} }
	for name, test := range map[string]struct {
		others, returning *state.StorageReport
		meanwhile         func(*topology.Partition) state.Command
		oldProtocol, want bool
	}{
		"idle":                   {others: &tracked, returning: &tracked, want: true},
		"missed write":           {others: &tracked, returning: &tracked, meanwhile: revoke},
		"eviction":               {others: &tracked, returning: &tracked, meanwhile: evict},
		"primary without a DB":   {returning: &tracked},
		"return without a DB":    {others: &tracked},
		"return without storage": {others: &tracked, returning: &suspect},
		"older protocol":         {others: &tracked, returning: &tracked, oldProtocol: true},
	} {
		t.Run(name, func(t *testing.T) {
			m := statetest.ThreeNodes(t)
			if test.oldProtocol {
				m.Protocol = protocol.EligibleReplicas - 1
			}
			restart := func(id string, report *state.StorageReport) {
				node := *m.Node(id)
				known := []string{node.Process}
				node.Incarnation++
				node.Process += " restarted"
				m = statetest.Apply(t, m, state.Register{Node: node, Known: known, Storage: report})
			}
			stop := func(id string) {
				session := state.Session{Node: id, Incarnation: m.Node(id).Incarnation}
				m = statetest.Apply(t, m, state.EndSession{Sessions: []state.Session{session}, DropCopies: true})
			}
			restart("n1", &tracked)
			restart("n2", test.others)
			restart("n3", test.others)

			stop("n1")
			if test.meanwhile != nil {
				m = statetest.Apply(t, m, test.meanwhile(&m.Partitions[0]))
			}
			stop("n2")
			stop("n3")
			restart("n1", test.returning)
			if p := m.Partitions[0]; (p.Primary == "n1") != test.want {
				t.Errorf("the partition is %+v", p)
			}
		})
	}
}
