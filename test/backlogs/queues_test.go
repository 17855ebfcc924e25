package backlogs

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

var (
	laravel = program{"php", "laravel.php", "php-cli php-redis php-laravel-framework"}
	rq      = program{"python3", "rq_queue.py", "python3-rq"}
	celery  = program{"python3", "celery_chord.py", "python3-celery python3-redis"}
	sidekiq = program{"ruby", "sidekiq_queue.rb", "ruby-sidekiq"}
	asynq   = program{}
)

// queue is a library for job queues with a backlog. The step "fill" of its program creates the backlog,
// and the step "check" fails until the backlog is gone. The comment of the program tells the story.
type queue struct {
	name    string
	program program
	// unit is about the smallest backlog that exceeds the small limits.
	unit int
	// jobs is the number of jobs that must run. 0 means as many as the backlog has.
	jobs int
	// key is one that the large request locks. The test kills its primary.
	key string
	// workers are the steps that run side by side until the backlog is gone.
	workers []string
}

var queues = []queue{
	{name: "Laravel", program: laravel, unit: 3000, key: "queues:default:delayed", workers: []string{"work", "work", "work", "work"}},
	{name: "RQ", program: rq, unit: 1000, key: "rq:scheduled:default", workers: []string{"schedule", "work", "work", "work"}},
	{name: "Sidekiq", program: sidekiq, unit: 7000, jobs: 100, key: "dead", workers: []string{"work"}},
	{name: "Celery", program: celery, unit: 200, key: "celery", workers: []string{"work", "work"}},
	{name: "asynq", program: asynq, unit: 1100, jobs: 100, key: "asynq:{default}:scheduled", workers: []string{"work"}},
}

func TestQueuesOutlastBacklogAndKill(t *testing.T) {
	need.FullSpeed(t)
	harness.TakeTurn(t)
	s := startStore(t)
	for _, q := range queues {
		t.Run(q.name, func(t *testing.T) { q.run(t, s) })
	}
}

func (q queue) run(t *testing.T, s store) {
	command := q.program.command(t)
	ctx := harness.Within(t, *patience)
	size := q.unit * *times
	jobs := q.jobs
	if jobs == 0 {
		jobs = size
	}
	primary, addr := s.place(t, ctx, q.key)
	session := newSession(t, command, addr, size)
	_, err := session.run(ctx, "fill")
	must(t, "create the backlog", err)
	if _, err := session.run(ctx, "check"); err == nil {
		t.Fatal("the check passes although the backlog is there")
	}

	began := time.Now()
	var workers sync.WaitGroup
	defer workers.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	for _, step := range q.workers {
		workers.Go(func() { supervise(t, ctx, stop, session, step) })
	}
	if primary >= 0 {
		moment := awaitMomentToKill(t, ctx, session, addr, q.key, jobs)
		must(t, "kill the primary", s.cluster.Kill9(ctx, primary))
		t.Logf("after %s, killed the primary of %s %s", time.Since(began).Round(time.Millisecond), q.key, moment)
	}

	var ran, repeated int
	awaitWithin(t, ctx, 100*time.Millisecond, "all jobs", func() error {
		if ran, repeated = session.tally(t, jobs); ran < jobs {
			return fmt.Errorf("%d of %d jobs have run", ran, jobs)
		}
		return nil
	})
	awaitWithin(t, ctx, 300*time.Millisecond, "the end of the backlog", func() error {
		_, err := session.run(ctx, "check")
		return err
	})
	t.Logf("a backlog of %d is gone after %s: %d jobs ran, %d of them twice", size, time.Since(began).Round(time.Second), ran, repeated)
}

// supervise runs a step until it succeeds or ctx ends. Like a service manager, it starts the step again
// after a failure. Some failures are expected, because a request whose primary dies gets an error. If
// they go on, the queue is stuck, so supervise fails the test and calls giveUp.
func supervise(t *testing.T, ctx context.Context, giveUp func(), s session, step string) {
	const mostFailures = 10
	for range mostFailures {
		output, err := s.run(ctx, step)
		if err == nil || ctx.Err() != nil {
			if output != "" {
				t.Logf("step %s:\n%s", step, output)
			}
			return
		}
		t.Log(err)
	}
	t.Errorf("step %s has failed %d times", step, mostFailures)
	giveUp()
}

// awaitMomentToKill waits until a large request has locked the key. If it sees none, it waits until half
// of the jobs have run. It returns which of the two has happened.
func awaitMomentToKill(t *testing.T, ctx context.Context, s session, addr, key string, jobs int) (moment string) {
	t.Helper()
	reader := redis.NewClient(&redis.Options{Addr: addr, MaxRetries: -1})
	defer reader.Close()
	awaitWithin(t, ctx, 2*time.Millisecond, "a large request", func() error {
		if isLocked(ctx, reader, key) {
			moment = "while it was locked"
			return nil
		}
		if ran, _ := s.tally(t, jobs); ran >= jobs/2 {
			moment = fmt.Sprintf("after %d jobs", ran)
			return nil
		}
		return errors.New("the key is not locked")
	})
	return moment
}

// isLocked reports whether a read of the key waits for as long as -locked-for says. A busy machine delays
// reads too, so meanwhile some reads of another key in the same partition must succeed.
func isLocked(ctx context.Context, reader *redis.Client, key string) bool {
	neighbor := "{" + key + "}"
	if strings.Contains(key, "{") {
		neighbor = key + ":neighbor"
	}
	answered := make(chan struct{})
	go func() {
		defer close(answered)
		reader.Exists(ctx, key)
	}()
	const leastReads = 10
	began := time.Now()
	for reads := 0; reads < leastReads || time.Since(began) < *lockedFor; reads++ {
		if reader.Exists(ctx, neighbor).Err() != nil {
			return false
		}
		select {
		case <-answered:
			return false
		case <-time.After(time.Millisecond):
		}
	}
	return true
}

// awaitWithin calls check with a pause in between, until it returns nil. If ctx ends first, it ends the
// test with the last error of check.
func awaitWithin(t *testing.T, ctx context.Context, pause time.Duration, what string, check func() error) {
	t.Helper()
	last := check()
	for last != nil {
		if sleep.For(ctx, pause) != nil {
			t.Fatalf("gave up waiting for %s: %v", what, last)
		}
		// A check that ctx has interrupted says nothing about the backlog.
		if err := check(); err == nil || ctx.Err() == nil {
			last = err
		}
	}
}
