package db

import (
	"context"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// term is an uninterrupted period in which this node is the primary of a partition. One goroutine
// runs it, and sends one request at a time to the replicas.
type term struct {
	*DB
	// ctx ends with the role of the primary.
	ctx context.Context
	// partition is as it was at the beginning. [term.current] has its present members.
	partition *topology.Partition

	// The queues have no buffer, so a caller that gives up in the queue has done nothing.
	writes, syncs, probes chan *job
	verifications         chan func()
	// unreadable takes a key for which the storage of this node has failed.
	unreadable chan string
	// reconfigured takes the signal of [DB.settleAgain].
	reconfigured chan struct{}
	dirty        *dirtyKeys
	reservations reservations

	// Only the goroutine of the term uses these fields.

	// opened is set when all replicas have reported their pending keys.
	opened bool
	// settled is set from [term.settle] until the next round, catch-up or change of the partition.
	settled bool
	// failedAt is when a round has last failed.
	failedAt time.Time
	// evictions has the last eviction of each node in this term.
	evictions map[string]eviction
	// withDB has the last process of each node whose response has shown that it has a DB.
	withDB map[string]string
}

// job is a request that waits for the goroutine of the term.
type job struct {
	request
	done chan error
}

// repairInterval is the pause after a failed repair.
const repairInterval = 500 * time.Millisecond

func newTerm(ctx context.Context, db *DB, p *topology.Partition) *term {
	return &term{
		DB:            db,
		ctx:           ctx,
		partition:     p,
		writes:        make(chan *job),
		syncs:         make(chan *job),
		probes:        make(chan *job),
		verifications: make(chan func()),
		unreadable:    make(chan string, 1),
		reconfigured:  make(chan struct{}, 1),
		dirty:         newDirtyKeys(),
		evictions:     map[string]eviction{},
		withDB:        map[string]string{},
	}
}

// run serves the partition until the term ends. A batch begins only when no key is dirty. So the
// replicas never differ in more than one batch, and need no log to find their differences.
func (t *term) run() {
	var overflow *job // it did not fit into the last batch
	for t.ctx.Err() == nil {
		if err := t.repairDirty(); err != nil {
			overflow.reject(err)
			overflow = nil
			t.rejectWrites(err)
			continue
		}
		if first := t.nextWrite(overflow); first != nil {
			overflow = t.writeBatch(first)
		}
	}
	overflow.reject(errNotPrimary)
	t.settle()
}

// nextWrite returns the first write of the next batch: overflow, if there is one. It returns nil
// if it has done other work instead.
func (t *term) nextWrite(overflow *job) *job {
	writes := t.writes
	if overflow != nil {
		writes = make(chan *job, 1)
		writes <- overflow
	}
	select {
	case j := <-writes:
		return j
	case j := <-t.syncs:
		j.done <- t.sync(j.request, nil)
	case j := <-t.probes:
		t.probe(probeKey)
		j.done <- nil
	case run := <-t.verifications:
		run()
	case key := <-t.unreadable:
		t.probe(key)
	case <-t.reconfigured:
		t.settled = false
	case <-t.whenIdle():
		t.settle()
	case <-t.ctx.Done():
	}
	return nil
}

// rejectWrites fails writes until the next repair is due. Learners still catch up, because one of
// them may let the partition do without a failing replica.
func (t *term) rejectWrites(reason error) {
	t.dirty.block(reason)
	due := time.After(repairInterval)
	for {
		select {
		case j := <-t.writes:
			j.reject(reason)
		case j := <-t.syncs:
			j.done <- t.sync(j.request, reason)
		case run := <-t.verifications:
			run()
		case <-due:
			return
		case <-t.ctx.Done():
			return
		}
	}
}

// reject ends a job that was not executed. The job may be nil.
func (j *job) reject(reason error) {
	if j != nil {
		j.done <- reason
	}
}

// submit queues a request, and waits for its result. If the caller gives up after the request has
// left the queue, it still runs to its end.
func (t *term) submit(ctx context.Context, queue chan<- *job, req request) error {
	j := &job{request: req, done: make(chan error, 1)}
	select {
	case queue <- j:
	case <-t.ctx.Done():
		return errNotPrimary
	case <-time.After(req.Wait):
		return t.dirty.explain(errors.New("an earlier write is still waiting for a replica"))
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case err := <-j.done:
		return err
	case <-ctx.Done():
		return fault.UnknownWrite{Cause: ctx.Err()}
	}
}

// current returns the newest map, and the partition in it.
func (t *term) current() (*topology.Map, *topology.Partition) {
	m := t.host.Map()
	return m, &m.Partitions[t.partition.Index]
}

// self returns the replica on this node.
func (t *term) self() topology.Member {
	member, _ := state.CopyOn(t.partition, t.host.ID, t.host.Store)
	return member
}

func (t *term) nextVersion() appdata.Version { return t.host.Sequencer.Next(t.partition.Epoch) }
