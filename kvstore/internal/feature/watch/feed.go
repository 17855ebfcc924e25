package watch

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// replanPause is the shortest time between two changes of the feeds. Each may cost a connection
// to every primary, and the transfer of all prefixes.
const replanPause = 50 * time.Millisecond

var errUnwatched = errors.New("the watches of these partitions have ended")

// feed asks one primary for the changes that any watch of this node needs, one request at a time.
type feed struct {
	primary string
	stop    context.CancelFunc

	mu         sync.Mutex
	partitions []int
	// waiting is the context of the requests that wait for changes. interrupt ends it.
	waiting   context.Context
	interrupt context.CancelFunc
}

// runFeeds keeps one feed for each primary of a watched partition, until the context ends.
func (wr *Watcher) runFeeds(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	feeds := map[string]*feed{}
	for ctx.Err() == nil {
		changed, m := wr.core.Engine.Changed(), wr.core.Cluster.Map()
		partitions, grown := wr.hub.publish()
		plan := map[string][]int{}
		for _, id := range partitions {
			primary := m.Partitions[id].Primary
			plan[primary] = append(plan[primary], id)
		}
		for primary, f := range feeds {
			if plan[primary] == nil {
				f.stop()
				delete(feeds, primary)
			}
		}
		for primary, partitions := range plan {
			if f := feeds[primary]; f != nil {
				f.assign(partitions, grown)
				continue
			}
			ctx, stop := context.WithCancel(ctx)
			f := &feed{primary: primary, stop: stop, partitions: partitions}
			feeds[primary] = f
			wg.Go(func() { wr.follow(ctx, f) })
		}
		if len(partitions) == 0 {
			changed = nil
		} else {
			pause(ctx, replanPause)
		}
		select {
		case <-changed:
		case <-wr.hub.edited:
		case <-ctx.Done():
		}
	}
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// assign sets the partitions. It interrupts the wait for changes if that might miss some.
func (f *feed) assign(partitions []int, grown bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.interrupt != nil && (grown || !slices.Equal(partitions, f.partitions)) {
		f.interrupt()
	}
	f.partitions = partitions
}

// next returns the context and the partitions of the next request. An interrupted request loses
// its progress. So the one after it asks for an answer now, and cannot be interrupted.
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
		asking, partitions, now := f.next(ctx)
		var err error
		if known, err = wr.ask(asking, f.primary, partitions, now, known); err != nil {
			pause(asking, watchRetry)
		}
	}
}

// ask makes one request of a feed. It returns the filter that the primary has afterwards, or nil.
func (wr *Watcher) ask(ctx context.Context, primary string, partitions []int, now bool, known *filter) (_ *filter, err error) {
	defer wr.recoverAs(&err)
	request, f, after := wr.hub.begin(partitions)
	if len(after) == 0 || len(f.sorted) == 0 && !slices.ContainsFunc(after, func(p progress) bool { return p.Tail }) {
		return nil, errUnwatched
	}
	// An answer has a limited size, so each partition must sometimes come first.
	first := rand.IntN(len(after))
	req := changesRequest{
		Prefix: []byte(f.common()), After: slices.Concat(after[first:], after[:first]), Now: now,
		Feed: &feedFilter{Node: wr.core.ID, ID: f.id, Empty: len(f.sorted) == 0},
	}
	if f != known {
		req.Feed.Prefixes = f.short
	}
	answers, err := wr.fetch(ctx, primary, req)
	if err != nil {
		return nil, err
	}
	wr.hub.deliver(request, answers, time.Now())
	// Every write matches a tail, so a busy primary would answer each request at once.
	if slices.ContainsFunc(answers, func(a changesAnswer) bool { return a.Tail != nil && len(a.Tail.Written) > 0 }) {
		pause(ctx, changesPause)
	}
	return f, nil
}
