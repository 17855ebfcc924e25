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

	"github.com/skshohagmiah/clusterkit/internal/peer"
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

// roomReport tells another node the room of a disk.
type roomReport struct {
	node string
	room Room
}

var errBadReport = peer.Refuse(http.StatusBadRequest, "node is not another node of the cluster, or room is not 0 to 3")

var roomCall = peer.Endpoint[roomReport, peer.None]{
	Method: http.MethodPost,
	Path:   RoomPath,
	URL: func(report roomReport) string {
		return RoomPath + "?" + url.Values{"node": {report.node}, "room": {strconv.Itoa(int(report.room))}}.Encode()
	},
	ParseURL: func(req *http.Request) (roomReport, error) {
		query := req.URL.Query()
		room, err := strconv.Atoi(query.Get("room"))
		if err != nil || Room(room) < ForData || Room(room) > noRoom {
			return roomReport{}, errBadReport
		}
		return roomReport{node: query.Get("node"), room: Room(room)}, nil
	},
	Timeout: roomLasts,
	Lane:    peer.Control,
}

// reportRoom sends the room of this node to the others, without waiting for them.
func (n *Node) reportRoom(ctx context.Context, room Room) {
	m := n.cluster.Map()
	if m == nil {
		return
	}
	report := roomReport{node: n.self.Node, room: room}
	for _, to := range m.Nodes {
		if !to.Alive || to.ID == n.self.Node {
			continue
		}
		n.wg.Go(func() {
			_, _ = roomCall.Call(ctx, n.client, to.IP, report) // the next report follows soon
		})
	}
}

// serveRoom records the report of another node. This node must have a map.
func (n *Node) serveRoom(_ context.Context, report roomReport) (peer.None, error) {
	if n.cluster.Map().Node(report.node) == nil || report.node == n.self.Node {
		return peer.None{}, errBadReport
	}
	n.space.record(report.node, report.room)
	return peer.None{}, nil
}
