package clock

import (
	"context"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
)

const (
	// Path is where a node shows its clocks to the others.
	Path = "/internal/clock"
	// clockTimeout limits a request, and so the error of a reading. It is less than
	// [Tolerance].
	clockTimeout = time.Second
)

// clockCall reads the clocks of another node. The question is the UUID of the caller's cluster.
var clockCall = peer.Endpoint[string, Reading]{
	Method:      http.MethodGet,
	Path:        Path,
	URL:         func(cluster string) string { return Path + "?cluster=" + cluster },
	ParseURL:    func(req *http.Request) (string, error) { return req.URL.Query().Get("cluster"), nil },
	Answer:      peer.JSON[Reading](),
	ContentType: "application/json",
	Timeout:     clockTimeout,
	Lane:        peer.Control,
}

// answer is the reading of another node, and the monotonic time of its arrival.
type answer struct {
	Reading
	at Micros
}

// ask returns the answer of a node, or nil if there is none in time.
func (k *Keeper) ask(ctx context.Context, cluster string, other clusterkit.Node) *answer {
	_, asked := k.clock.readMachine()
	reading, err := clockCall.Call(ctx, k.opts.Client, other.IP, cluster)
	_, at := k.clock.readMachine()
	if int64(at-asked) > clockTimeout.Microseconds() { // this process may have been paused
		return nil
	}
	if err != nil || reading.Node != other.ID {
		return nil
	}
	return &answer{reading, at}
}

// Handler answers the GET requests of other nodes at [Path].
func (k *Keeper) Handler() http.Handler { return clockCall.Serve(k.serve) }

func (k *Keeper) serve(_ context.Context, cluster string) (Reading, error) {
	// A node without a map answers too. After all nodes were stopped, its clock may be the only
	// one that contradicts the caller's.
	if local := k.opts.Cluster(); local != "" && local != cluster {
		return Reading{}, peer.Refuse(http.StatusConflict, "this node belongs to another cluster")
	}
	return k.reading(k.clock.readMachine()), nil
}
