package bulk

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// These sizes bound the memory of a write. They count [Record.size].
const (
	// windowBytes of records are grouped by partition at a time.
	windowBytes = 4 << 20
	// batchBytes keeps a batch within kvwire.MaxLoadParts. A larger record is sent alone.
	batchBytes = 128 << 10
	// inFlightBytes allows 24 batches at a time. A value of this size or more is in flight alone.
	inFlightBytes = 3 << 20
)

// Outcome is what a write did with a record.
type Outcome int

// The outcomes. Only the first two change the cluster.
const (
	Created     Outcome = iota // the key did not exist
	Overwritten                // the key had another value or expiry
	Unchanged                  // the key has this value and expiry already
	Kept                       // the key keeps another value or expiry
	Locked                     // the key is a lock that a client holds
	Expired                    // the record has expired
	outcomes
)

// Counts is the number of records for each [Outcome].
type Counts [outcomes]int

// WriteOptions are the options of [Cluster.Write]. A [DB] supports only Done.
type WriteOptions struct {
	// Overwrite replaces keys that have another value or expiry.
	Overwrite bool
	// DryRun finds the outcomes and writes nothing.
	DryRun bool
	// Done, if set, receives each outcome once it is durable. Calls are not concurrent.
	Done func(Record, Outcome)
}

// Write stores records, whose keys must be distinct in each database, except in the parts of a collection.
// It is safe to repeat after an error. The counts then lack the batches that were in flight.
// If the cluster rejects a key, Write stores the other keys before it returns that error.
func (c *Cluster) Write(ctx context.Context, records Records, o WriteOptions) (Counts, error) {
	if c.DB != nil {
		return c.write(ctx, records, o)
	}
	timers := timerGuard{client: c.client, dryRun: o.DryRun}
	counts, err := c.write(ctx, timers.filter(ctx, records), o)
	if counts[Unchanged] += timers.skipped; err == nil {
		err = timers.end(ctx)
	}
	return counts, err
}

func (c *Cluster) write(ctx context.Context, records Records, o WriteOptions) (Counts, error) {
	w := writer{Cluster: c, WriteOptions: o, reading: make(chan struct{}, 1)}
	group, ctx := errgroup.WithContext(ctx)
	inFlight := semaphore.NewWeighted(inFlightBytes)
	err := inBatches(w.stageLarge(ctx, records), c.Partitions, func(b batch) error {
		weight := int64(min(max(b.size, batchBytes), inFlightBytes))
		if err := inFlight.Acquire(ctx, weight); err != nil {
			return err
		}
		group.Go(func() error {
			defer inFlight.Release(weight)
			return w.write(ctx, b.records)
		})
		return nil
	})
	err = cmp.Or(group.Wait(), err, w.failed.err())
	return w.counts, err
}

// place is a database in a partition. Its strings and its collections are in separate batches.
type place struct {
	partition, database int
	collections         bool
}

// batch is records of one place.
type batch struct {
	records []Record
	size    int
}

// inBatches groups the records by place, because a batch costs the cluster little more than
// a single write.
func inBatches(records Records, partitions int, send func(batch) error) error {
	open, total := map[place]batch{}, 0
	flush := func(p place) error {
		b := open[p]
		delete(open, p)
		total -= b.size
		return send(b)
	}
	flushAll := func() error {
		for p := range open {
			if err := flush(p); err != nil {
				return err
			}
		}
		return nil
	}
	for r, err := range records {
		if err != nil {
			return err
		}
		p := place{topology.PartitionOf(topology.HashCRC16Slots, r.Key, partitions), r.Database, r.Part != nil}
		switch {
		case total >= windowBytes:
			err = flushAll()
		case open[p].size > 0 && open[p].size+r.size() > batchBytes:
			err = flush(p)
		}
		if err != nil {
			return err
		}
		open[p] = batch{append(open[p].records, r), open[p].size + r.size()}
		total += r.size()
	}
	return flushAll()
}

type writer struct {
	*Cluster
	WriteOptions
	// reading admits one read at a time. Its answer may have api.MaxLargeAnswerBytes, however small
	// the records are. It is no mutex, because its holder waits for the network.
	reading chan struct{}
	failed  failedKeys
	mu      sync.Mutex
	counts  Counts
}

// write stores one batch. A batch is atomic, so one key can fail it. write then halves it, until that key is alone.
//
// Halving also helps if a batch is too large. The pages of collections may take much more space than
// their elements.
func (w *writer) write(ctx context.Context, records []Record) error {
	plan, err := w.tryBatch(ctx, records)
	half := len(records) / 2
	switch {
	case err == nil:
		w.count(records, plan)
		return nil
	case !isKeyError(err):
		return err
	case half > 0:
		if err := w.write(ctx, records[:half]); err != nil {
			return err
		}
		return w.write(ctx, records[half:])
	case errors.Is(err, api.ErrTooLarge) && records[0].Part != nil:
		s := stager{writer: w}
		return s.add(ctx, records[0])
	default:
		return w.failed.add(records[0], err)
	}
}

// tryBatch stores a batch atomically, and returns the outcomes. It first assumes that all keys are new, which
// saves a read. Whenever the cluster rejects that plan, tryBatch reads the keys and makes a new one.
func (w *writer) tryBatch(ctx context.Context, records []Record) ([]Outcome, error) {
	if w.DB != nil {
		return w.DB.create(ctx, records)
	}
	plan := make([]Outcome, len(records)) // all Created
	attempts := maxConflicts
	if len(records) > 1 {
		attempts = 2 // a smaller batch is more likely to succeed than a third attempt
	}
	for attempt := range attempts {
		if attempt > 0 || w.DryRun {
			if err := w.compare(ctx, records, plan); err != nil {
				return nil, err
			}
		}
		if err := w.apply(ctx, records, plan); !errors.Is(err, api.ErrConditionFailed) {
			return plan, err
		}
	}
	return nil, errContended
}

// count records the outcomes of some keys.
func (w *writer) count(records []Record, plan []Outcome) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, outcome := range plan {
		w.counts[outcome]++
		if w.Done != nil {
			w.Done(records[i], outcome)
		}
	}
}

// apply marks the records that have expired, and executes the rest of the plan atomically. Each
// command has a condition, so the client sends a request ID and retries across a failover.
func (w *writer) apply(ctx context.Context, records []Record, plan []Outcome) error {
	if records[0].Part != nil {
		return w.applyCollections(ctx, records, plan)
	}
	commands, now := make([]api.Command, 0, len(records)), w.Now()
	for i, r := range records {
		if set, writes := setFor(r, &plan[i], now); writes {
			commands = append(commands, set)
		}
	}
	if w.DryRun || len(commands) == 0 {
		return nil
	}
	_, err := w.client.Database(records[0].Database).Batch(ctx, commands...)
	return err
}

// setFor returns the command that gives a record its outcome, if it needs one. It first changes the
// outcome if the record has expired.
func setFor(r Record, outcome *Outcome, now time.Time) (set api.Command, writes bool) {
	set = api.Command{Op: api.OpSet, Key: []byte(r.Key), Value: r.Value, TTL: r.TTL.Milliseconds(), If: api.IfAbsent}
	if !r.Expires.IsZero() {
		set.TTL = min(r.Expires.Sub(now).Milliseconds(), api.MaxTTL)
		if set.TTL <= 0 {
			*outcome = Expired
		}
	}
	if *outcome == Overwritten {
		set.If = api.IfPresent
	}
	return set, *outcome == Created || *outcome == Overwritten
}

// compare reads the keys of the records and fills in the plan. It halves a read that the cluster
// refuses, until the answer fits, or the key is found that is forbidden, corrupt or has a collection.
func (w *writer) compare(ctx context.Context, records []Record, plan []Outcome) (err error) {
	if records[0].Part != nil {
		err = w.compareCollections(ctx, records, plan)
	} else {
		err = w.compareStrings(ctx, records, plan)
	}
	half := len(records) / 2
	differs := api.IsWrongType(err) || api.IsValueLost(err)
	switch {
	case !errors.Is(err, api.ErrTooLarge) && !errors.Is(err, api.ErrForbidden) && !differs:
		return err
	case half == 0 && differs:
		plan[0] = decideAfterComparing(records[0], api.Result{Found: true}, false, w.Now(), w.Overwrite)
		return nil
	case half == 0:
		return fmt.Errorf("key %v: %w", records[0], err)
	}
	if err := w.compare(ctx, records[:half], plan[:half]); err != nil {
		return err
	}
	return w.compare(ctx, records[half:], plan[half:])
}

func (w *writer) compareStrings(ctx context.Context, records []Record, plan []Outcome) error {
	keys := make([]string, len(records))
	for i, r := range records {
		keys[i] = r.Key
	}
	w.reading <- struct{}{}
	results, err := w.client.Database(records[0].Database).MGet(ctx, keys...)
	<-w.reading
	for i, stored := range results {
		plan[i] = decide(records[i], stored, w.Now(), w.Overwrite)
	}
	return err
}

// The API takes and returns times to live, so each request shifts an expiry by its latency. Two
// expiries count as equal within these bounds.
const (
	usualShift = time.Second
	// failoverShift is for a write that was retried. Its repetition must not report a conflict.
	failoverShift = time.Minute
)

// decide returns what to do with a string, given the state of its key.
func decide(r Record, state api.Result, now time.Time, overwrite bool) Outcome {
	return decideAfterComparing(r, state, bytes.Equal(r.Value, state.Value), now, overwrite)
}

// decideAfterComparing is like decide, for any type. same is set if the key has the record's content.
func decideAfterComparing(r Record, state api.Result, same bool, now time.Time, overwrite bool) Outcome {
	stored := Record{Database: r.Database, Key: r.Key, Value: state.Value, Expires: expiry(now, time.Duration(state.TTL)*time.Millisecond)}
	expires := cmp.Or(r.Expires, expiry(now, r.TTL))
	alike := same && expires.IsZero() == stored.Expires.IsZero()
	shift := stored.Expires.Sub(expires)
	switch {
	case !state.Found:
		return Created
	case alike && shift.Abs() <= usualShift:
		return Unchanged
	case stored.IsLock():
		return Locked
	case overwrite:
		return Overwritten
	case alike && shift.Abs() <= failoverShift:
		return Unchanged
	case alike && r.TTL > 0 && shift < 0: // the lifetime began with an earlier import
		return Unchanged
	default:
		return Kept
	}
}
