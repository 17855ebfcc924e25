package route

import (
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Do executes a request atomically, on keys of any partitions, and waits for a failover if
// necessary. The result is strictly serializable. The error is of package api. The replies are
// valid until the caller's next request.
func (rt *Router) Do(caller *Caller, m message.Request) ([]message.Reply, error) {
	if isStep(caller, m) { // not a client's request, but a part of another node's transaction
		return rt.serveStep(caller, m)
	}
	r := caller.newRequest(rt)
	defer r.release()
	r.prepare(m)
	r.begin()
	r.finish()
	return r.respond()
}

// request is the [call] for one request of a client. It is also the [work] for a plain request, such as a
// SET or a GET: its keys are in one partition, whose primary executes it as at most one log entry.
type request struct {
	call
	parsed command.Request
	// plan is what a replica evaluates: the commands, and the keys that they need.
	plan command.Plan
	// spansPartitions is set if the keys are in more than one partition.
	spansPartitions bool
	// isWide is set if they are in more than [fewPartitions].
	isWide bool

	// Most requests have one key and one reply. This memory spares them two allocations.
	oneKey   [1][]byte
	oneReply [1]message.Reply
}

// execute passes the request to this node's replica, which is the primary.
func (r *request) execute() error { return r.startJob(r.replica(), r.job()) }

func (r *request) job() replica.Job {
	job := r.newJob(&r.plan)
	job.Replies = r.oneReply[:0]
	return job
}

// forward sends the request to the primary, whose router executes it with [Router.Do].
func (r *request) forward() error { return r.send(r.parsed.Request, r.rpcOptions()) }

func (r *request) rpcOptions() rpcOptions {
	options := rpcOptions{pool: &r.router.conns}
	if !r.plan.Writes {
		options.idempotent = true
		options.quick = len(r.plan.Keys) <= replica.ManyKeys
		options.droppable = r.canGrow() // after ErrOverQuota, it is retried as a large request, which waits for admission
	}
	return options
}

// respond returns the result of a request that has ended, and counts it in the metrics.
func (r *request) respond() ([]message.Reply, error) {
	if r.err != nil {
		r.err = finalError(r.err)
	}
	r.record()
	return r.replies, r.err
}

// release drops the references to the request, so that an idle caller keeps no value alive.
func (r *request) release() {
	r.parsed = command.Request{}
	r.plan = command.Plan{}
	r.oneKey[0] = nil
	r.local = replica.Attempt{}
	r.remote = rpc{}
}
