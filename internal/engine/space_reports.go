package engine

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// RoomPath is the HTTP path to which a node posts ?node=b&room=1 as long as its disk is
// almost full. The reports are advice: no acknowledged write depends on them.
const RoomPath = Path + "room"

// roomLasts is how long a report counts.
const roomLasts = 3 * time.Second

// space is what a node knows about its disk and those of the others.
type space struct {
	// self is the ID of the node, and dir its directory.
	self, dir string
	free      atomic.Uint64

	current atomic.Pointer[rooms]
	// mu orders the changes of current. reported has the time of each report in it.
	mu       sync.Mutex
	reported map[string]time.Time
}

// rooms returns the current reports. The caller must not change them.
func (s *space) rooms() rooms {
	if r := s.current.Load(); r != nil {
		return *r
	}
	return nil
}

// record adds a report, and drops those that have expired.
func (s *space) record(node string, room Room) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := rooms{}
	maps.Copy(next, s.rooms())
	next[node], s.reported[node] = room, time.Now()
	for node, at := range s.reported {
		if next[node] == ForData || node != s.self && time.Since(at) > roomLasts {
			delete(next, node)
			delete(s.reported, node)
		}
	}
	s.current.Store(&next)
}

// reportRoom sends the room of this node to the others, without waiting for them.
func (n *Node) reportRoom(ctx context.Context, client *Client, room Room) {
	m := n.cluster.Map()
	if m == nil {
		return
	}
	query := url.Values{"node": {n.self.Node}, "room": {strconv.Itoa(int(room))}}.Encode()
	for _, to := range m.Nodes {
		if !to.Alive || to.ID == n.self.Node {
			continue
		}
		n.wg.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, roomLasts)
			defer cancel()
			req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+to.IP+RoomPath+"?"+query, nil)
			if err != nil {
				return
			}
			req.Header.Set(clusterHeader, m.ClusterUUID)
			_, _, _ = client.Do(req, 1<<10) //nolint:bodyclose // Do closes it, and the next report follows soon
		})
	}
}

func (n *Node) serveRoom(w http.ResponseWriter, req *http.Request) {
	m, node := n.cluster.Map(), req.URL.Query().Get("node")
	room, err := strconv.Atoi(req.URL.Query().Get("room"))
	switch {
	case m == nil || req.Header.Get(clusterHeader) != m.ClusterUUID:
		http.Error(w, "this node is of another cluster, or has not joined one", http.StatusForbidden)
	case m.Node(node) == nil || node == n.self.Node || err != nil || Room(room) < ForData || Room(room) > noRoom:
		http.Error(w, "node is not another node of the cluster, or room is not 0 to 3", http.StatusBadRequest)
	default:
		n.space.record(node, Room(room))
	}
}
