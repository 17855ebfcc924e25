package copier

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// request asks a source for the batch of a page.
type request struct {
	Partition int
	// Source is the complete copy from which the target expects the items.
	Source topology.Member
	Page   appdata.Page
	// Held has the digests of items that the source leaves out, made with Seed.
	Held []uint64
	Seed uint64
	// Measure asks for a batch without any items, which only says how large the page is.
	Measure bool
}

// limiter returns the limiter for the answer. That to Measure has a few bytes, and waits for no other.
func (r request) limiter(throttled *rate.Limiter) *rate.Limiter {
	if r.Measure {
		return rate.NewLimiter(rate.Inf, 0)
	}
	return throttled
}

// maxRequestBytes leaves room for a very long key.
const maxRequestBytes = 32 << 20

// route has a batch as its answer, or the status statusLater, or the text of an error.
var route = peer.Endpoint[request, peer.None]{
	Method:   http.MethodPost,
	Path:     "/clusterkit/copy",
	Question: peer.Gob[request](),
	Lane:     peer.Long, // the slots limit the number of calls
	ReadOnly: true,
}

// Pattern is the route of [Copier.ServeHTTP].
func Pattern() string { return route.Pattern() }

// statusLater refuses a request for a reason that passes. The target asks another source meanwhile.
const statusLater = http.StatusTooManyRequests

// slotPatience is how long a request waits for its turn before it is refused.
const slotPatience = 5 * time.Second

// buffers has the memory in which batches are encoded. That of a huge item is not kept.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

const maxKeptBuffer = 64 << 20

// ServeHTTP answers the request of a target. The caller has checked that it comes from a node.
func (c *Copier) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxRequestBytes))
	var req request
	if err == nil {
		req, err = route.Question.Decode(body)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if !req.Measure {
		if !c.awaitTurn(r.Context()) {
			http.Error(w, "it already sends the maximum number of copies", statusLater)
			return
		}
		defer c.sending.Release()
	}

	buffer := buffers.Get().(*[]byte)
	encoded, heldBytes, err := c.encodePage(r.Context(), (*buffer)[:0], req)
	switch {
	case errors.Is(err, errIncomplete):
		http.Error(w, err.Error(), statusLater)
	case err != nil:
		http.Error(w, err.Error(), http.StatusInternalServerError)
	default:
		c.send(r.Context(), w, encoded, req.limiter(c.throttle.Out))
		c.ChargeSending(heldBytes) // the rate limit also protects the storage
	}
	if cap(encoded) <= maxKeptBuffer {
		*buffer = encoded
		buffers.Put(buffer)
	}
}

func (c *Copier) awaitTurn(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, slotPatience)
	defer cancel()
	return c.sending.Acquire(ctx, migration.Waiter{}) == nil
}

var errIncomplete = errors.New("it is not certain that its copy is complete")

// encodePage appends the batch to b. The copy must be complete before and after the read, because
// this node may lose it in between, and begin to delete it. heldBytes is the size of the items left out.
func (c *Copier) encodePage(ctx context.Context, b []byte, req request) (encoded []byte, heldBytes int, err error) {
	if req.Page.MaxItems < 1 || req.Page.MaxItems > appdata.MaxItems || req.Page.MaxBytes < 1 || req.Page.MaxBytes > measuredBytes {
		return b, 0, fmt.Errorf("a page cannot have %d items and %d bytes", req.Page.MaxItems, req.Page.MaxBytes)
	}
	partitionID, complete := c.completeCopy(req)
	if !complete {
		return b, 0, errIncomplete
	}
	slices.Sort(req.Held)
	digests := digester{seed: req.Seed}
	isHeld := func(item appdata.Item) bool {
		if len(req.Held) == 0 {
			return false
		}
		_, found := slices.BinarySearch(req.Held, digests.of(item))
		return found
	}
	found, err := c.storage.Read(ctx, partitionID, req.Page, func(item appdata.Item) {
		switch {
		case req.Measure:
		case isHeld(item):
			heldBytes += item.Size()
		default:
			b = appendItem(b, item)
		}
	})
	if err != nil {
		return b, 0, err
	}
	if _, complete := c.completeCopy(req); !complete {
		return b, 0, errIncomplete
	}
	return appendEnd(b, found), heldBytes, nil
}

// completeCopy reports whether this node has the copy that the request expects, and that is in sync.
// Without a lease, its map could be outdated.
func (c *Copier) completeCopy(req request) (partitionID string, complete bool) {
	m := c.node.Map()
	if m == nil || req.Partition < 0 || req.Partition >= len(m.Partitions) {
		return "", false
	}
	p := &m.Partitions[req.Partition]
	own, holds := state.CopyOn(p, c.node.ID, c.node.Store)
	return p.ID, holds && own == req.Source && p.IsInSync(own) && c.node.HoldsLease()
}

// send writes a batch at the rate of the limiter. The target notices if it ends early.
func (c *Copier) send(ctx context.Context, w http.ResponseWriter, encoded []byte, limiter *rate.Limiter) {
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.Itoa(len(encoded)))
	connection := http.NewResponseController(w)
	// A connection without deadlines, in a server of the application, has that server's timeouts.
	defer func() { _ = connection.SetWriteDeadline(time.Time{}) }()
	for len(encoded) > 0 {
		part := c.pace(ctx, limiter, len(encoded))
		if ctx.Err() != nil {
			return
		}
		// A target that is cut off must not keep the slot.
		_ = connection.SetWriteDeadline(time.Now().Add(silenceLimit))
		if _, err := w.Write(encoded[:part]); err != nil {
			return
		}
		encoded = encoded[part:]
	}
}
