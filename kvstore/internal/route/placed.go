package route

import (
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Placed is a request that [Router.Place] has started. Its place in the order of its pipeline is fixed, but
// it may not be committed yet.
type Placed interface {
	// Done reports whether Wait would return at once.
	Done() bool
	// Size returns about how many bytes of memory the response has.
	Size() int
	// Wait returns the response. The caller must call it exactly once, and should call
	// [Router.EndPipeline] first: a write otherwise waits a moment for further ones to share its commit.
	Wait() ([]message.Reply, error)
}

// pipelineCall drives the [call] of a request in a pipeline. It lets the next request start before the commit.
type pipelineCall struct {
	*call
	// mayRetry is set if the call may make further attempts after the start. In the middle of an ordered
	// pipeline it may not, because a retry would overtake later requests.
	mayRetry bool
	// hasReaders is set for a request on this node if followers may serve reads that miss its write, or an
	// earlier one of its pipeline.
	hasReaders bool
	// reportedSize is the memory for the replies, which a primary on another node reports ahead of them.
	reportedSize int
}

// beginInOrder makes attempts until the request is in the log of its primary, or has ended. From then
// on, all reads of its keys wait for its commit, so later requests of the pipeline cannot overtake it.
//
// If none follows, the request only has to be sent, and can be retried.
func (p *pipelineCall) beginInOrder(hasSuccessor bool) {
	p.mayRetry = !hasSuccessor
	outage := &p.caller.outage
	waits := !outage.affects(p.call)
	if !waits {
		p.retryUntil(p.start) // a deadline that has passed allows just one attempt
	}
	for {
		p.begin()
		if p.state != idle && !hasSuccessor || p.fixOrder() {
			return
		}
		p.await()
		if !p.retry() {
			break
		}
	}
	if waits && p.err != nil {
		outage.observe(p.call)
	}
}

// fixOrder waits until the primary has fixed the order of the current attempt, so that the next request of
// the pipeline may start: see [execute.Attempt.Place]. It returns false if the attempt has ended, or if
// it may still fail and need a retry, which later requests must not overtake.
func (p *pipelineCall) fixOrder() bool {
	switch p.state {
	case runningRemotely:
		return p.awaitAppend()
	case runningLocally:
		if _, err := p.local.Result().Answer(); err != nil && command.Outgrown(err) {
			return false // it will be retried as a large request
		}
		return p.local.Place()
	default:
		return false
	}
}

// awaitAppend waits until the primary on another node reports that it has appended the request to its log.
// It returns false if the response comes first, or if the time is up.
func (p *pipelineCall) awaitAppend() bool {
	defer p.traceForward(time.Now())
	for !p.remote.sent.Done() {
		if size, appended := p.remote.sent.Placed(); appended {
			p.reportedSize = size
			p.remote.droppable = false // later requests start now, so a retry would be out of order
			return true
		}
		if !p.awaitPrimary() {
			break
		}
	}
	return false
}

// complete waits for the result of the call.
func (p *pipelineCall) complete() {
	if p.mayRetry {
		p.finish()
	} else {
		p.await()
	}
}

func (p *pipelineCall) Done() bool {
	return p.state == idle || p.state == runningLocally && !p.local.AwaitsCommit()
}

func (p *pipelineCall) Size() int {
	switch p.state {
	case runningLocally:
		replies, _ := p.local.Result().Answer()
		return message.Size(replies...)
	case runningRemotely:
		return p.reportedSize
	default:
		return message.Size(p.replies...)
	}
}

// placedRequest is a [Placed] request of a client.
type placedRequest struct {
	pipelineCall
	request request
}

// placeRequest starts the first request of a pipeline.
func (rt *Router) placeRequest(caller *Caller, pipeline *Pipeline) Placed {
	p := new(placedRequest)
	r := &p.request
	p.call = &r.call
	r.open(rt, caller, pipeline.Timeout(caller))
	r.prepare(pipeline.Take())
	if pipeline.Unordered {
		p.mayRetry = true
		r.begin()
		return p
	}

	hasSuccessor := len(pipeline.Requests) > 0 || pipeline.continues
	if hasSuccessor && !r.needsCoordinator() {
		r.setWork(pipelinedRequest{orderedRequest{r}})
	}
	p.beginInOrder(hasSuccessor)
	if hasSuccessor && r.state == runningLocally && r.local.AwaitsCommit() {
		caller.order.addWrite(&p.pipelineCall)
	}
	return p
}

func (p *placedRequest) Wait() ([]message.Reply, error) {
	p.complete()
	return p.request.respond()
}

// placedStep is a [txn.Step.Lazy] step from another node. It has no order, and arrives as a pipeline of one
// only to share a group commit.
type placedStep struct {
	pipelineCall
	step stepCall
}

func (rt *Router) placeStep(caller *Caller, m message.Request) Placed {
	p := new(placedStep)
	p.call = &p.step.call
	p.open(rt, caller, caller.Timeout)
	if err := p.step.parse(m); err != nil {
		return Ended{Err: err}
	}
	p.step.lazy = true
	p.beginInOrder(true)
	return p
}

func (p *placedStep) Wait() ([]message.Reply, error) {
	p.complete()
	return p.step.respond()
}

// Uncommitted returns the replies of a request before its commit. It returns false unless this node has
// evaluated the request and not rejected it. The request may still be lost, so the replies must not reach
// a client before Wait has succeeded.
func Uncommitted(placed Placed) ([]message.Reply, bool) {
	p, ok := placed.(*placedRequest)
	if !ok || p.state != runningLocally {
		return nil, false
	}
	replies, err := p.local.Result().Answer()
	return replies, err == nil
}

// Ended is a [Placed] request that has its response already, such as one that has run in a group.
type Ended command.Response

// Done is always true.
func (Ended) Done() bool { return true }

// Size returns the memory of the replies.
func (e Ended) Size() int { return message.Size(e.Replies...) }

// Wait returns the response.
func (e Ended) Wait() ([]message.Reply, error) { return e.Replies, e.Err }
