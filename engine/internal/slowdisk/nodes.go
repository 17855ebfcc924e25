package slowdisk

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
)

// Path is the HTTP path to which a node posts ?node=b&state=slow while it compares its
// disk with the others. The answer is a [Reading].
const Path = "/internal/disk"

// diskReport tells another node what a node thinks of its own disk.
type diskReport struct {
	node  string
	state State
}

var diskCall = peer.Endpoint[diskReport, Reading]{
	Method: http.MethodPost,
	Path:   Path,
	URL: func(report diskReport) string {
		return Path + "?" + url.Values{"node": {report.node}, "state": {string(report.state)}}.Encode()
	},
	ParseURL: func(req *http.Request) (diskReport, error) {
		query := req.URL.Query()
		return diskReport{node: query.Get("node"), state: State(query.Get("state"))}, nil
	},
	Answer:      peer.JSON[Reading](),
	ContentType: "application/json",
	Lane:        peer.Control,
}

// Nodes is the [Cluster] of a running node. All fields are required.
type Nodes struct {
	// Self is the ID of this node.
	Self string
	// Map returns the latest map, or nil.
	Map    func() *clusterkit.Map
	Client *peer.Client
	// ProbeLog implements Probe.
	ProbeLog func(writes int)
	// IsAvoided implements Avoided.
	IsAvoided func() bool
}

// Avoided implements [Cluster].
func (n Nodes) Avoided() bool { return n.IsAvoided() }

// Probe implements [Cluster].
func (n Nodes) Probe(writes int) { n.ProbeLog(writes) }

// Peers implements [Cluster].
func (n Nodes) Peers() (ids []string) {
	m := n.Map()
	if m == nil {
		return nil
	}
	for _, other := range m.Nodes {
		if other.Alive && other.ID != n.Self {
			ids = append(ids, other.ID)
		}
	}
	return ids
}

// Ask implements [Cluster] for a node that Peers has returned.
func (n Nodes) Ask(ctx context.Context, node string, own State) (Reading, error) {
	to := n.Map().Node(node)
	if to == nil {
		return Reading{}, fmt.Errorf("node %s is not in the map", node)
	}
	return diskCall.Call(ctx, n.Client, to.IP, diskReport{node: n.Self, state: own})
}

// Handler passes the questions that other nodes post to [Path] to a watch. This node must have a
// map when they arrive.
func (n Nodes) Handler(w *Watch) http.Handler {
	return diskCall.Serve(func(_ context.Context, report diskReport) (Reading, error) {
		fromOtherNode := n.Map().Node(report.node) != nil && report.node != n.Self
		knownState := report.state == Fast || report.state == Suspect || report.state == Slow
		if !fromOtherNode || !knownState {
			return Reading{}, peer.Refuse(http.StatusBadRequest, "node is not another node of the cluster, or state is not fast, suspect or slow")
		}
		return w.Answer(report.state), nil
	})
}
