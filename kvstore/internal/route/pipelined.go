package route

import "github.com/skshohagmiah/clusterkit/kvstore/internal/replica"

// orderedRequest is the [work] for a plain request that must not overtake earlier writes of its pipeline: see
// [pipelineOrder].
type orderedRequest struct{ *request }

func (r orderedRequest) tryLocalRead() bool {
	if !r.onlyReads() || !r.acceptRead() {
		return false
	}
	order := &r.caller.order
	if order.lastWrite() != nil && r.router.cluster.Map().Partitions[r.partition].Primary == r.router.id {
		return false // the primary can order the read behind that write, without a round trip to the followers
	}
	order.awaitWrites(r.plan.Writes)
	return r.readReplicas()
}

func (r orderedRequest) execute() error { return r.startJob(r.replica(), r.orderedJob()) }

// orderedJob returns a job that takes effect after the pipeline's last write. Within one partition, the
// order of the log does that. Otherwise the job needs a barrier.
func (r orderedRequest) orderedJob() replica.Job {
	job := r.job()
	if last := r.caller.order.lastWrite(); last != nil && last.partition != r.partition {
		job.Follows = last.local.Entry()
	}
	return job
}

func (r orderedRequest) forward() error {
	r.caller.order.awaitWrites(r.plan.Writes)
	return r.request.forward()
}

// pipelinedRequest is an [orderedRequest] that further requests follow. Its primary delays the fsync until
// [Router.EndPipeline], so that they all share one group commit.
type pipelinedRequest struct{ orderedRequest }

func (r pipelinedRequest) execute() error {
	job := r.orderedJob()
	job.Pipelined = true
	return r.startJob(r.replica(), job)
}

func (r pipelinedRequest) forward() error {
	r.caller.order.awaitWrites(r.plan.Writes)
	options := r.rpcOptions()
	options.pipelined = true
	err := r.send(r.parsed.Request, options)
	if r.state == runningRemotely {
		r.caller.order.addConn(r.remote.conn)
	}
	return err
}
