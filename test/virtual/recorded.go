package virtual

import (
	"bytes"
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

const (
	// recordedClients gives each workload of package check two clients, and four if it has transactions.
	recordedClients = 22
	// opsPerKey keeps the search for an order short. Virtual time could not end it.
	opsPerKey = 60
)

// recordedLoad runs the workloads of the load tester through all ways in, and checks their history.
type recordedLoad struct {
	campaign *campaign
	ways     *ways
	load     *check.Load
	recorder *check.Recorder
	lines    bytes.Buffer
	done     chan struct{}
}

func newRecordedLoad(c *campaign) *recordedLoad {
	r := &recordedLoad{campaign: c, done: make(chan struct{})}
	r.recorder = check.NewRecorder(&r.lines)
	r.ways = openWays(c)
	config := check.Defaults(r.ways, "history")
	config.Clients = recordedClients
	config.Keys = 1
	config.PerKey = opsPerKey
	config.Pause = c.pulse.pause
	config.Seed = c.seed
	config.Witnesses = openWitnesses(c)
	var err error
	r.load, err = check.NewLoad(config, r.ways, r.recorder)
	if err != nil {
		c.t.Fatal(err)
	}
	return r
}

func (r *recordedLoad) start() {
	r.campaign.workers.Go(func() {
		defer close(r.done)
		r.load.Run(r.campaign.loading)
	})
}

// finish reads every key back through a client before the context ends, and checks the history.
// The load must have ended.
func (r *recordedLoad) finish(ctx context.Context, kv *client.Client) {
	story := r.campaign.story
	<-r.done
	r.ways.useOnly(kv)
	if unread := r.load.ReadBack(ctx); unread > 0 {
		story.found(Unserved, "the history", "%d keys or groups of keys cannot be read %s after the faults", unread, servedWithin)
	}
	verdict, err := r.check()
	if err != nil {
		r.campaign.t.Fatal(err)
	}
	story.tell("the history has %d operations that succeeded, %d that were not executed, and %d of unknown outcome",
		verdict.OK, verdict.Failed, verdict.Unknown)
	story.add(verdict.Findings...)
	if r.recorder.Count(target.OK) == 0 {
		story.found(check.Undecided, "the history", "no operation has succeeded")
	}
}

func (r *recordedLoad) check() (*check.Verdict, error) {
	if err := r.recorder.Close(); err != nil {
		return nil, err
	}
	ops, err := check.ReadHistory(&r.lines)
	if err != nil {
		return nil, err
	}
	return check.History(ops, check.Options{Timeout: time.Minute})
}
