//go:build convict

package convict

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/internal/faults/jobs"
	"github.com/skshohagmiah/clusterkit/internal/measure/check"
	"github.com/skshohagmiah/clusterkit/internal/testkit/realredis"
)

// queues returns the stores for the checks of job queues.
func queues() []charge {
	kvnodes := func(rule string, acts ...act) func(*testing.T) suspect {
		return func(t *testing.T) suspect { return startCluster(t, rule, acts) }
	}
	return []charge{
		{
			what: "nothing: queues on one Redis 7.0 server", faults: "none", right: true, queues: true,
			start: startRedis(1, func(ctx context.Context, _ *realredis.Server) error { return sleep.ForCause(ctx, time.Second) }),
		},
		{
			what: "nothing: queues on kvnodes", faults: "kill a primary, kill all", right: true, queues: true,
			start: kvnodes("", killPrimary, killAll),
		},
		{
			what: "a blocking pop whose answer is lost pops again", faults: "kill a primary", queues: true,
			start: kvnodes("pop-again", killPrimary),
		},
		{
			what: "a blocking pop has the request ID of an earlier one, and gets its answer", faults: "kill a primary", queues: true,
			start: kvnodes("pop-with-old-id", killPrimary),
		},
		{
			what: "queues on one Redis 7.0 server with snapshots, and no log", faults: "kill it, start it again at once", queues: true,
			start: startRedis(1, restartRedis),
		},
	}
}

// queueRound runs producers and consumers, injects and ends faults, and accounts for each job.
func queueRound(ctx context.Context, s suspect, round int) (*check.Verdict, error) {
	nodes := jobs.NewNodes(s.redisAddrs)
	defer nodes.Close()
	load := jobs.New(fmt.Sprintf("round-%d/", round), nodes.Clients)
	loading, stop := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		load.Run(loading, uint64(round), 2*time.Millisecond)
	}()
	err := s.hurt(ctx, round)
	if err == nil {
		err = s.heal(ctx)
	}
	stop()
	<-done
	if err != nil {
		return nil, err
	}
	reading, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	result := load.Finish(reading)
	v := &check.Verdict{OK: result.Acknowledged + result.Taken}
	v.Add(result.Findings...)
	return v, s.finish(v)
}
