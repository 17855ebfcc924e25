package db

import (
	"maps"
	"sync"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// A node is not ready after its start until it has all its replicas. If it is degraded, the primaries
// therefore let it catch up once, and spare it only afterwards.

// startingNodes has the nodes whose learners have sent request.Starting, until they have all their replicas.
type startingNodes struct {
	mu sync.Mutex
	// processes is by node ID.
	processes map[string]string
}

func (s *startingNodes) record(n *topology.Node, isStarting bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !isStarting {
		delete(s.processes, n.ID)
		return
	}
	if s.processes == nil {
		s.processes = map[string]string{}
	}
	s.processes[n.ID] = n.Process
}

func (s *startingNodes) has(n *topology.Node) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.processes[n.ID] == n.Process
}

// ObserveMap is called with each map. It does not block.
func (db *DB) ObserveMap(m *topology.Map) {
	s := &db.starting
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.processes, func(nodeID, process string) bool {
		n := m.Node(nodeID)
		if n == nil || !n.Alive || n.Process != process {
			return true
		}
		missing, _ := state.MissingReplicas(m, n.ID, n.Store)
		return missing == 0
	})
}

// mayCatchUpOnce reports whether a degraded node must not be spared yet.
func (db *DB) mayCatchUpOnce(m *topology.Map, nodeID string) bool {
	return db.starting.has(m.Node(nodeID)) && db.cluster.Degraded.Set()[nodeID].Reason != degraded.FailingStorage
}
