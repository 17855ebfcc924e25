package watch

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// replanPause is the shortest time between two changes of the feeds. Each may cost a connection
// to every primary, and the transfer of all prefixes.
const replanPause = 50 * time.Millisecond

var errUnwatched = errors.New("the watches of these partitions have ended")

// feed asks one primary for the changes that any watch of this node needs.
//
// Invariant: it has one poll under way at a time. An interrupted poll loses its progress, so the next
// one does not wait for changes and cannot be interrupted. Frequent new watches thus starve no feed.
type feed struct {
	primary string
	stop    context.CancelFunc

	mu         sync.Mutex
	partitions []int
	// waiting is the context of the polls that wait for changes. interrupt ends it.
	waiting   context.Context
	interrupt context.CancelFunc
}

// runFeeds keeps one feed for each primary of a watched partition, until the context ends.
func (wr *Watcher) runFeeds(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	feeds := map[string]*feed{}
	for ctx.Err() == nil {
		rolesChanged := wr.core.Engine.Changed()
		m := wr.core.Cluster.Map()
		watched, grown := wr.hub.publish()
		byPrimary := map[string][]int{}
		for _, id := range watched {
			primary := m.Partitions[id].Primary
			byPrimary[primary] = append(byPrimary[primary], id)
		}

		for primary, f := range feeds {
			if byPrimary[primary] == nil {
				f.stop()
				delete(feeds, primary)
			}
		}
		for primary, partitions := range byPrimary {
			if f := feeds[primary]; f != nil {
				f.assign(partitions, grown)
				continue
			}
			ctx, stop := context.WithCancel(ctx)
			f := &feed{primary: primary, stop: stop, partitions: partitions}
			feeds[primary] = f
			running.Go(func() { wr.follow(ctx, f) })
		}

		if len(watched) == 0 {
			rolesChanged = nil // no feed depends on them
		} else {
			_ = sleep.For(ctx, replanPause)
		}
		select {
		case <-rolesChanged:
		case <-wr.hub.edited:
		case <-ctx.Done():
		}
	}
}

// assign sets the partitions. It interrupts the wait for changes if that might miss some.
func (f *feed) assign(partitions []int, grown bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	outdated := grown || !slices.Equal(partitions, f.partitions)
	if outdated && f.interrupt != nil {
		f.interrupt()
	}
	f.partitions = partitions
}

// next returns the context and the partitions of the next poll, and whether it must not wait.
func (f *feed) next(ctx context.Context) (_ context.Context, partitions []int, now bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.waiting != nil && f.waiting.Err() == nil {
		return f.waiting, f.partitions, false
	}
	f.waiting, f.interrupt = context.WithCancel(ctx)
	return ctx, f.partitions, true
}

// follow is the goroutine of a feed.
func (wr *Watcher) follow(ctx context.Context, f *feed) {
	var known *filter // the primary has it
	for ctx.Err() == nil {
		polling, partitions, now := f.next(ctx)
		var err error
		known, err = wr.poll(polling, f.primary, partitions, now, known)
		if err != nil {
			_ = sleep.For(polling, retryPause)
		}
	}
}

// poll makes one call of a feed. It returns the filter that the primary has afterwards, or nil.
func (wr *Watcher) poll(ctx context.Context, primary string, partitions []int, now bool, known *filter) (_ *filter, err error) {
	defer wr.recoverAs(&err)
	number, f, after := wr.hub.beginPoll(partitions)
	hasPrefixes := len(f.sorted) > 0
	hasTails := slices.ContainsFunc(after, func(p progress) bool { return p.Tail })
	needed := len(after) > 0 && (hasPrefixes || hasTails)
	if !needed {
		return nil, errUnwatched
	}

	// An answer has a limited size, so each partition must sometimes come first.
	first := rand.IntN(len(after))
	q := changesQuestion{
		Prefix: []byte(f.common()),
		After:  slices.Concat(after[first:], after[:first]),
		Now:    now,
		Feed:   &feedFilter{Node: wr.core.ID, ID: f.id, Empty: !hasPrefixes},
	}
	if f != known {
		q.Feed.Prefixes = f.short
	}
	answers, err := wr.fetch(ctx, primary, q)
	if err != nil {
		return nil, err
	}
	wr.hub.deliver(number, answers, time.Now())

	// Every write matches a tail, so a busy primary would answer each poll at once.
	if slices.ContainsFunc(answers, changesAnswer.hasWrittenKeys) {
		_ = sleep.For(ctx, changesPause.Min)
	}
	return f, nil
}
