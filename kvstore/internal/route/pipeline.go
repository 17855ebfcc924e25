package route

import (
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Pipeline is requests of one caller that take effect in order, such as the commands that a Redis
// client has sent without waiting for responses. The caller sets the exported fields, calls
// [Router.Place] until no request is left, then [Router.EndPipeline], and then waits for the responses.
//
// The requests start in one of two ways:
//
//   - One by one. Each starts when the one before is in the log of its primary, without waiting for its
//     commit. So they share a group commit. But each request for another node takes a round trip.
//   - As a group, which is one transaction and so is in order too. That takes two or three round trips
//     for any number of requests. See [groupCall].
type Pipeline struct {
	// Requests are those that have not started yet. Once a request has started, the caller may reuse the
	// slices that list its arguments. The bytes of the arguments must not change until it has its response.
	// A request may have a request ID only if it is the only one in the pipeline.
	Requests []message.Request
	// Unordered lets the requests take effect in any order. Each then starts at once, and is retried
	// after a failover as with [Router.Do].
	Unordered bool
	// Grouped makes the requests start as a group, which is one transaction, or not at all, even if a
	// group is not faster. It is for a script that uses other undeclared keys at each run. A group keeps
	// the keys so far locked while it adds the new ones, so their values cannot change between the runs.
	Grouped bool
	// Prepare, if set, gets the requests that are about to run as a group, and returns them in the form in
	// which they run, for example with the sources of their scripts. It must not change its argument. It
	// may return only the first ones. The next request then starts alone.
	Prepare func(*Caller, []message.Request) []message.Request

	// continues is set if further requests may follow that are not in Requests.
	continues bool
	backoff   groupBackoff
	// failure is the error of the last group.
	failure error
}

// OneByOne reports whether the next [Router.Place] starts exactly the first request.
func (p *Pipeline) OneByOne() bool {
	if p.Grouped {
		return false
	}
	return p.Unordered || p.backoff.alone > 0 || len(p.Requests) <= fewForwarded
}

// Take removes the first request and returns it. It is for a caller that starts or drops a request itself.
func (p *Pipeline) Take() message.Request {
	first := p.Requests[0]
	p.Requests = p.Requests[1:]
	p.backoff.alone = max(0, p.backoff.alone-1)
	return first
}

// Timeout returns the timeout for the caller's next request. It is [Caller.Timeout] without the time
// that failed groups have taken, because the request has waited for them too. At least half remains.
func (p *Pipeline) Timeout(caller *Caller) time.Duration {
	return max(caller.Timeout-p.backoff.lostTime, caller.Timeout/2)
}

// Failure returns why the last group has left requests unexecuted, or nil.
func (p *Pipeline) Failure() error { return p.failure }

// Place starts the next requests of a pipeline, and removes them from it. It appends one [Placed] for
// each of them to dst.
//
// If [Pipeline.OneByOne] is true, that is the first request. Otherwise Place tries a group, and starts
// any number of requests, perhaps none. The pipeline then goes on one by one, or with smaller groups.
//
// After a panic, the requests that are no longer in the pipeline may have been executed.
func (rt *Router) Place(caller *Caller, p *Pipeline, dst []Placed) []Placed {
	switch {
	case !p.OneByOne():
		return rt.placeGroup(caller, p, dst)
	case isStep(caller, p.Requests[0]):
		return append(dst, rt.placeStep(caller, p.Take()))
	default:
		return append(dst, rt.placeRequest(caller, p))
	}
}

// ReadHere serves a request at once if it only reads, and this node's replicas suffice. Otherwise it
// returns false, and has executed nothing. The replies are valid until the caller's next request.
//
// It is for a read in a pipeline whose earlier requests have all ended. Such a read needs no [Pipeline].
func (rt *Router) ReadHere(caller *Caller, m message.Request) (command.Response, bool) {
	r := caller.newRequest(rt)
	defer r.release()
	r.prepare(m)
	if r.err != nil || !r.work.tryLocalRead() || r.shouldGrow(r.err) {
		return command.Response{}, false
	}
	replies, err := r.respond()
	return command.Response{Replies: replies, Err: err}, true
}

// PlaceOne calls Place for a pipeline of one request. Its memory for that is in the caller, because a
// primary does it for each request that another node forwards from a pipeline.
func PlaceOne(e Executor, caller *Caller, request message.Request) Placed {
	one := &caller.pipelineOfOne
	one.requests[0] = request
	one.pipeline = Pipeline{Requests: one.requests[:], continues: true}
	placed := e.Place(caller, &one.pipeline, one.placed[:0])[0]
	*one = pipelineOfOne{} // an idle caller keeps no request alive
	return placed
}

// pipelineOfOne is the memory for [PlaceOne].
type pipelineOfOne struct {
	pipeline Pipeline
	requests [1]message.Request
	placed   [1]Placed
}

// EndPipeline tells the primaries that no more requests follow for now. They have held the entries of
// the pipeline back, so that all share one group commit, and now write and replicate them. The
// caller must wait for the responses of the started requests before it starts another one.
func (rt *Router) EndPipeline(caller *Caller) {
	rt.replicas.FlushPipelines(caller.Task)
	for _, conn := range caller.order.conns {
		conn.EndPipeline()
		caller.Task.Defer(conn)
	}
	caller.order = pipelineOrder{}
}
