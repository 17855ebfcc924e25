package campaign

import (
	"context"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/workload"
)

// leastQueueThink limits the rate of the queues, because their checker keeps every job in memory.
const leastQueueThink = 100 * time.Millisecond

// startQueues runs the job queues of package workload through the Redis ports. The function that it
// returns ends the workload, and judges it.
func (r *Result) startQueues(ctx context.Context, o Options) (finish func()) {
	nodes := workload.NewJobNodes(o.Cluster.RedisEndpoints)
	queues := workload.NewJobs(fmt.Sprintf("queues-%d/", time.Now().UnixNano()), nodes.Clients)
	running, stop := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		queues.Run(running, o.Plan.Seed, max(o.Think, leastQueueThink))
	}()
	return func() {
		defer nodes.Close()
		stop()
		<-done
		final, cancel := context.WithTimeout(ctx, verifyWithin)
		defer cancel()
		r.Queues = queues.Finish(final)
	}
}

// queueChecks returns the check of the queues. It fails if no job was taken.
func (r *Result) queueChecks() []workload.Check {
	if r.Queues == nil {
		return nil
	}
	once := workload.Check{Label: "job delivery", Name: "each job is taken once", Passed: r.Queues.Passed(), Detail: r.Queues.String()}
	if len(r.Queues.Findings) > 0 {
		once.Detail += "; " + r.Queues.Findings[0].String()
	}
	return []workload.Check{once}
}
