package campaign

import (
	"context"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/faults/jobs"
	"github.com/skshohagmiah/clusterkit/internal/measure/report"
)

// leastQueueThink limits the rate of the queues, because their checker keeps every job in memory.
const leastQueueThink = 100 * time.Millisecond

// startQueues runs the workload of package jobs through the Redis ports. The function that it
// returns ends the workload, and judges it.
func (r *Result) startQueues(ctx context.Context, o Options) (finish func()) {
	nodes := jobs.NewNodes(o.Cluster.RedisEndpoints)
	queues := jobs.New(fmt.Sprintf("queues-%d/", time.Now().UnixNano()), nodes.Clients)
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
func (r *Result) queueChecks() []report.Check {
	if r.Queues == nil {
		return nil
	}
	once := report.Check{Label: "job delivery", Name: "each job is taken once", Passed: r.Queues.Passed(), Detail: r.Queues.String()}
	if len(r.Queues.Findings) > 0 {
		once.Detail += "; " + r.Queues.Findings[0].String()
	}
	return []report.Check{once}
}
