package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// [Jobs] is a workload of job queues for a store with the Redis protocol, and its checker.
//
// Producers push numbered jobs, and consumers take them in the ways of real queue libraries.
// Each acknowledged job must be taken exactly once, or be queued at the end. A call with an
// unknown outcome excuses as many missing jobs as it could have taken.
//
// The caller decides when each client takes its next step. So the same clients run on
// virtual time and against real processes.

// The findings about queues, besides those of package check.
const (
	// Reordered is a job that left a list before an earlier one of its producer.
	Reordered check.Kind = "reordered"
	// InDoubt is a blocking pop that reported an unknown outcome over an intact connection.
	InDoubt check.Kind = "in doubt"
	// Overlooked is a job that was in its queue throughout a blocking pop that answered nil.
	Overlooked check.Kind = "overlooked"
	// Refused is a command that the store does not know, or that it calls wrong.
	Refused check.Kind = "refused"
)

const (
	producers = 3
	// retryPause is the time between two attempts to read a queue at the end.
	retryPause = 100 * time.Millisecond
)

// JobStep is one operation of a client. The steps of one client must not overlap.
type JobStep func(ctx context.Context, rng *rand.Rand)

// Jobs is one run of the workload.
type Jobs struct {
	nodes   func() []*redis.Client
	queues  []*queue
	clients []*jobClient
	steps   []JobStep
}

// NewJobs returns a workload whose keys begin with prefix. nodes returns a client for each
// node of the store. These must send each command only once.
func NewJobs(prefix string, nodes func() []*redis.Client) *Jobs {
	l := &Jobs{nodes: nodes, queues: newQueues(prefix)}
	for producer := range producers {
		l.add(func(ctx context.Context, c *jobClient) { c.produce(ctx, oneOf(c.rng, l.queues), producer) })
	}
	for _, q := range l.queues {
		for range q.consumers {
			l.add(func(ctx context.Context, c *jobClient) { oneOf(c.rng, q.ways)(c, ctx, q) })
		}
	}
	return l
}

// add adds a client that repeats an operation.
func (l *Jobs) add(operate func(context.Context, *jobClient)) {
	c := new(jobClient)
	l.clients = append(l.clients, c)
	l.steps = append(l.steps, func(ctx context.Context, rng *rand.Rand) {
		c.rng = rng
		if c.connect(ctx, l.nodes()) == nil {
			operate(ctx, c)
		}
	})
}

// Steps returns a step for each client. The caller repeats them side by side.
func (l *Jobs) Steps() []JobStep { return l.steps }

// Run repeats all steps until ctx ends, with pauses of think on average. It lets the last
// calls end, because an interrupted call would excuse a lost job.
func (l *Jobs) Run(ctx context.Context, seed uint64, think time.Duration) {
	rngs := make([]*rand.Rand, len(l.steps))
	for i := range rngs {
		rngs[i] = rand.New(rand.NewPCG(seed, uint64(i)))
	}
	timing.Repeat(ctx, len(l.steps), func(i int) {
		if sleep.For(ctx, time.Duration(rngs[i].Int64N(2*int64(think)+1))) == nil {
			l.steps[i](context.WithoutCancel(ctx), rngs[i])
		}
	})
}

// Finish reads what is still queued, and judges the run. All steps must have ended.
func (l *Jobs) Finish(ctx context.Context) *JobResult {
	for _, c := range l.clients {
		c.disconnect()
	}
	reader := &jobClient{rng: rand.New(rand.NewPCG(0, 0))}
	defer reader.disconnect()
	result := new(JobResult)
	for _, q := range l.queues {
		if err := l.readBack(ctx, reader, q); err != nil {
			result.Findings = append(result.Findings, check.Finding{Kind: check.Unread, Unit: q.keys[0], Detail: err.Error()})
			continue
		}
		q.ledger.judge(result)
	}
	return result
}

// readBack tries to read a queue until ctx ends.
func (l *Jobs) readBack(ctx context.Context, reader *jobClient, q *queue) error {
	for {
		err := reader.connect(ctx, l.nodes())
		if err == nil {
			err = reader.readRest(ctx, q)
		}
		if err == nil || sleep.For(ctx, retryPause) != nil {
			return err
		}
		reader.disconnect()
	}
}

// JobResult says what became of the jobs of a run.
type JobResult struct {
	// Acknowledged is the number of jobs whose push succeeded.
	Acknowledged int `json:"acknowledged"`
	// Taken is the number of jobs that consumers received, and Queued the number that remained.
	Taken  int `json:"taken"`
	Queued int `json:"queued"`
	// Excused is the number of missing jobs that calls with an unknown outcome may have taken.
	Excused int `json:"excused"`
	// Deleted is the number of long queues that were deleted whole.
	Deleted  int             `json:"deleted"`
	Findings []check.Finding `json:"findings,omitempty"`
}

// Passed reports whether jobs were taken, and nothing was found.
func (r *JobResult) Passed() bool { return r.Taken > 0 && len(r.Findings) == 0 }

func (r *JobResult) String() string {
	return fmt.Sprintf("%d jobs acknowledged: %d taken, %d still queued, %d excused by unknown outcomes; %d long queues deleted; %d findings",
		r.Acknowledged, r.Taken, r.Queued, r.Excused, r.Deleted, len(r.Findings))
}

func oneOf[T any](rng *rand.Rand, choices []T) T { return choices[rng.IntN(len(choices))] }
