package rest

import (
	"context"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/skshohagmiah/clusterkit/internal/base/memory"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

const (
	// freeBytes is the size up to which a body needs no space in the [Room], while the input quota has room.
	freeBytes = 1<<20 + 64<<10
	// maxWait limits each wait for space or for a turn. It leaves the request time to run.
	maxWait = 45 * time.Second
)

var errNoRoom = api.Errorf(api.CodeUnavailable,
	"the request is large, and has waited too long for other large requests of this node, so it was not executed: retry")

// Room bounds the memory of the large HTTP requests of a node. The router limits how many of them run at
// once, but their bodies are in memory before that, and their answers afterwards. A room has two resources:
//
//   - Space is counted in bytes. A large body takes space while it arrives, and a large answer while it
//     leaves. So several slow clients can share the room.
//   - A turn lets one request use the large limits. The request takes it to decode a large body, or when
//     it becomes a large request. It keeps the turn until its answer is encoded and has space.
//
// For example, a PUT of 8 MiB waits for 8 MiB of space, reads its body, waits for a turn, and runs.
//
// Invariant: a request that has a turn never waits for space. So the two waits cannot deadlock.
type Room struct {
	limits *limits.Request
	space  *semaphore.Weighted
	// capacity is all the space. A body that is larger takes all of it.
	capacity int64
	// turns has a token for each turn that is taken.
	turns chan struct{}
	// quota counts the responses of small requests, which need neither space nor a turn while it has room.
	quota *memory.Quota
	// input counts their bodies in the same way.
	input *memory.Quota
	// waiting is the number of requests that wait for space or for a turn.
	waiting atomic.Int64
}

// NewRoom returns the room of a node that runs some large requests at once, each within these limits.
func NewRoom(large *limits.Request, turns int, quota, input *memory.Quota) *Room {
	capacity := int64(large.Arguments) * int64(turns)
	return &Room{
		limits:   large,
		space:    semaphore.NewWeighted(capacity),
		capacity: capacity,
		quota:    quota,
		input:    input,
		turns:    make(chan struct{}, turns),
	}
}

// Guard returns routes whose requests each get a [Ticket]. It changes only those with a [ClientTimeout],
// because the others carry no values.
func (room *Room) Guard(routes []Route) []Route {
	routes = slices.Clone(routes)
	for i := range routes {
		route := &routes[i]
		if route.Timeout != ClientTimeout {
			continue
		}
		route.Methods = slices.Clone(route.Methods)
		for k := range route.Methods {
			route.Methods[k].Handle = room.withTicket(route.Methods[k].Handle)
		}
	}
	return routes
}

func (room *Room) withTicket(handle http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		t := &Ticket{room: room, writer: w, request: r, claim: room.quota.NewClaim(), unread: r.ContentLength > freeBytes}
		t.input = room.input.NewClaim()
		defer t.input.Release()
		defer t.release()
		handle(answerWriter{t}, r.WithContext(context.WithValue(r.Context(), ticketKey{}, t)))
		t.release() // before the drain, which may take long
		t.drain()
	}
}

// maxJSON returns the size of the largest body in JSON. It is lower on a node with little memory, in
// the same proportion as the data of a request, but has room for a single value in base64.
func (room *Room) maxJSON() int64 {
	proportional := api.MaxLargeCommandJSON * int64(room.limits.Arguments) / api.MaxLargeCommandBytes
	return max(proportional, int64(room.limits.Batch.Single)*3/2)
}

// waitContext returns the context for a wait. It ends well before the request, because a write that
// begins shortly before its deadline would have an unknown outcome.
func waitContext(ctx context.Context) (context.Context, context.CancelFunc) {
	wait := maxWait
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)*3/4)
	}
	return context.WithTimeout(ctx, wait)
}
