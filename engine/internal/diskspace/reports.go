package diskspace

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
)

// Path is the HTTP path to which a node posts ?node=b&room=1 as long as its disk is
// almost full. The reports are advice: no acknowledged write depends on them.
const Path = "/internal/room"

// roomLasts is how long a report counts.
const roomLasts = 3 * time.Second

// rooms returns the current reports. The caller must not change them.
func (w *Watch) rooms() rooms {
	if r := w.current.Load(); r != nil {
		return *r
	}
	return nil
}

// record adds a report, and drops those that have expired.
func (w *Watch) record(node string, room Room) {
	w.mu.Lock()
	defer w.mu.Unlock()
	next := rooms{}
	maps.Copy(next, w.rooms())
	next[node] = room
	w.reported[node] = time.Now()
	for node, at := range w.reported {
		expired := node != w.opts.Self && time.Since(at) > roomLasts
		if expired || next[node] == ForData {
			delete(next, node)
			delete(w.reported, node)
		}
	}
	w.current.Store(&next)
}

// roomReport tells another node the room of a disk.
type roomReport struct {
	node string
	room Room
}

var errBadReport = peer.Refuse(http.StatusBadRequest, "node is not another node of the cluster, or room is not 0 to 3")

var roomCall = peer.Endpoint[roomReport, peer.None]{
	Method: http.MethodPost,
	Path:   Path,
	URL: func(report roomReport) string {
		return Path + "?" + url.Values{"node": {report.node}, "room": {strconv.Itoa(int(report.room))}}.Encode()
	},
	ParseURL: func(req *http.Request) (roomReport, error) {
		query := req.URL.Query()
		room, err := strconv.Atoi(query.Get("room"))
		if err != nil || Room(room) < ForData || Room(room) > NoRoom {
			return roomReport{}, errBadReport
		}
		return roomReport{node: query.Get("node"), room: Room(room)}, nil
	},
	Timeout: roomLasts,
	Lane:    peer.Control,
}

// report sends the room of this node to the others, in goroutines of the group.
func (w *Watch) report(ctx context.Context, group *sync.WaitGroup, room Room) {
	m := w.opts.Map()
	if m == nil {
		return
	}
	report := roomReport{node: w.opts.Self, room: room}
	for _, to := range m.Nodes {
		if !to.Alive || to.ID == w.opts.Self {
			continue
		}
		group.Go(func() {
			_, _ = roomCall.Call(ctx, w.opts.Client, to.IP, report) // the next report follows soon
		})
	}
}

// Handler records the reports that other nodes post to [Path]. This node must have a map when
// they arrive.
func (w *Watch) Handler() http.Handler { return roomCall.Serve(w.serve) }

func (w *Watch) serve(_ context.Context, report roomReport) (peer.None, error) {
	if w.opts.Map().Node(report.node) == nil || report.node == w.opts.Self {
		return peer.None{}, errBadReport
	}
	w.record(report.node, report.room)
	return peer.None{}, nil
}
