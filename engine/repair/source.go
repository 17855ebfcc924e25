package repair

import (
	"context"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// Source is another node, during one attempt to repair a partition. Only one goroutine may use it.
type Source struct {
	manager *Manager
	node    clusterkit.Node
	inSync  bool
	// failure is the first error. It ends the use of the source, so that an attempt waits only once.
	failure error
}

// InSync reports whether the node has an in-sync replica of the partition.
func (s *Source) InSync() bool { return s.inSync }

// Read sends a request to [InPlace].ServeRepair on the node.
func (s *Source) Read(ctx context.Context, request []byte) (response []byte, err error) {
	if s.failure != nil {
		return nil, s.failure
	}
	ctx, cancel := s.manager.whileAlive(ctx, s.node.ID)
	defer cancel()
	response, s.failure = readCall.Call(ctx, s.manager.opts.Client, s.node.IP, request)
	return response, s.failure
}

// sources returns all other nodes that are up, beginning with the in-sync replicas. A node without
// a replica may still have the data of a former one: see [Manager.MayDelete].
func (m *Manager) sources(id uint32) []*Source {
	cluster := m.opts.Map()
	var inSync, others []*Source
	for _, node := range cluster.Nodes {
		switch {
		case node.ID == m.opts.Self || !node.Alive:
		case isInSync(cluster, id, node.ID):
			inSync = append(inSync, &Source{manager: m, node: node, inSync: true})
		default:
			others = append(others, &Source{manager: m, node: node})
		}
	}
	return append(inSync, others...)
}

// whileAlive returns a context that also ends when the map shows a node as down.
func (m *Manager) whileAlive(ctx context.Context, id string) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	m.wg.Go(func() {
		for sleep.For(ctx, pollInterval) == nil {
			if node := m.opts.Map().Node(id); node == nil || !node.Alive {
				cancel()
			}
		}
	})
	return ctx, cancel
}
