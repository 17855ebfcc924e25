// Package expiry deletes values when they expire, also if no client reads them.
//
// Every replica keeps a [Schedule] of its expiries, so a new primary need not search its keys
// first. A timer for each key would take too much memory, so the schedule has two parts:
//
//   - A timer names one key and its expiry. A key has one while its last write is only in memory
//     and in the log. Once that write is in the storage, the key has a timer only in the last
//     minute of its life, and only if the memory budget allows it.
//   - A span covers about 256 neighboring keys of the storage, and knows only when the first of
//     them expires. At that time the replica reads the span from the storage, and sets timers.
//
// Invariant: each committed value with an expiry has a timer for that time, or it is stored and its
// span is due by then.
//
// The schedule only proposes keys. The primary checks the expiry of each one again, like any
// request, and deletes it through the log. So an outdated timer costs a read and deletes nothing.
//
// Very many keys may expire at about the same time, which this package calls a wave. A wave is
// deleted in small steps, so that clients are still served, and must not delay the expiry of
// unrelated keys: see [Node.Class].
package expiry

import (
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

const (
	// horizon is how many milliseconds before its expiry a key in the storage may have a [timer].
	// Until then, only its [span] knows of the expiry.
	horizon = 60_000
	// timersPerClass is how many keys of each class (related keys, see [Node.Class]) may keep their
	// timers in one call of [Schedule.Stored] after the memory budget for timers is used up. So if
	// a million cache entries have filled the budget, a few watched keys still have timers, and are
	// deleted on time. These exceptions end when all timers together take twice the budget.
	timersPerClass = 64
	// timerOverhead is about how much memory a timer takes beyond its key.
	timerOverhead = 96
	// timersPerLock limits how many timers are handled while the schedule's lock is held, because
	// commits wait for that lock.
	timersPerLock = 512
	// A failed deletion is repeated after a delay in this range, in milliseconds.
	retryAfter, maxRetryAfter = 100, 500
)

// Schedule knows when the values of one replica expire. Its keys are stored keys, which begin with
// the byte for their database. Its times are milliseconds on the cluster's clock. Its methods may
// be called concurrently.
type Schedule struct {
	owner *Expirer
	wake  chan struct{} // one slot

	mu     sync.Mutex
	timers map[string]*timer
	// A timer fires when its time has come. waiting has the timers that have not fired. fired has
	// those whose keys are still to be deleted, by [Node.Class], with the newest last. fired may
	// also have timers that a write has moved or removed since: see [Schedule.hasFired].
	waiting queue[*timer]
	fired   map[string][]*timer
	spans   *spans
	// timerAlarm and spanAlarm are the times for which the replica's goroutine has planned to
	// handle the next timer and the next [span]. It must be woken if one becomes due earlier. 0
	// means that it need not be woken.
	timerAlarm, spanAlarm uint64
}

// timer is the expiry of one key. Only the timers of keys that are in the storage count against the
// memory budget, because only those are optional: a [span] can take over their job.
type timer struct {
	slot
	key string
	// lsn is the number of the log entry that has set the value. It is 0 once the value is in the
	// storage.
	lsn uint64
}

func (t *timer) size() int64 { return int64(len(t.key)) + timerOverhead }

// Committed updates the timers for the writes of the committed log entry at lsn. A key that gets an
// expiry gets a timer, and one that is deleted or has no expiry any more loses it.
func (s *Schedule) Committed(lsn uint64, effects []effect.Effect) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range effects {
		t := s.timers[string(effects[i].Key)]
		if effects[i].Expires == 0 {
			if t != nil {
				s.remove(t)
			}
			continue
		}
		if t == nil {
			t = s.add(string(effects[i].Key), lsn)
		} else if t.lsn == 0 {
			s.owner.memory.Add(-t.size())
		}
		t.lsn = lsn
		s.arm(t, effects[i].Expires)
	}
}

// Stored records that writes have moved from memory to the storage. Their keys lose their timers
// unless they expire soon. The [span] that covers such a key then remembers when to look for it in
// the storage. The writes must be sorted by key, and [Partition.Unstored] must no longer report
// them.
func (s *Schedule) Stored(writes []storage.Write) {
	k := keeper{owner: s.owner, now: s.owner.node.Now()}
	for some := range slices.Chunk(writes, timersPerLock) {
		s.mu.Lock()
		s.stored(some, &k)
		s.mu.Unlock()
	}
}

// keeper decides which keys keep their [timer] when their values move to the storage, during one
// call of [Schedule.Stored]. It sees the keys in sorted order. So those of one class, which share a
// prefix (see [Node.Class]), usually come one after the other.
type keeper struct {
	owner *Expirer
	now   uint64
	// Once the memory budget for timers is used up, only the first [timersPerClass] keys of each
	// class keep theirs. A class is a group of related keys, such as those with one prefix: see
	// [Node.Class]. The keys of a class arrive together, so one counter is enough: class is the
	// current class, and count how many of its keys have asked to keep their timers. The count
	// starts again with the next class.
	class string
	count int
}

// keep reports whether a key keeps its timer when its value moves to the storage. Only a key that
// expires within the [horizon] can. If the memory budget for timers is used up, it must also be
// among the first [timersPerClass] keys of its [Node.Class].
func (k *keeper) keep(t *timer) bool {
	if t.at > k.now+horizon {
		return false
	}
	if k.owner.hasRoom(1) {
		return true
	}
	if class := k.owner.node.Class(t.key); class != k.class {
		k.class = class
		k.count = 0
	}
	k.count++
	return k.count <= timersPerClass && k.owner.hasRoom(2)
}

// storedTimer updates the timer of a key whose write has moved to the storage. If it removes the
// timer, the key's [span] sp takes over the expiry.
func (s *Schedule) storedTimer(t *timer, expires uint64, sp *span, k *keeper) {
	// A timer from this write would have the write's LSN. This one has none, so a read of the
	// [span] has set it, while the write was moving to the storage. That read may have seen an
	// older value, with another expiry. So the timer goes, and the span gets the expiry of the
	// write.
	if t.lsn == 0 {
		s.remove(t)
		if expires != 0 {
			sp.lower(expires)
		}
		return
	}
	if k.keep(t) {
		t.lsn = 0
		s.owner.memory.Add(t.size())
		return
	}
	s.remove(t)
	sp.lower(expires)
}

func (s *Schedule) stored(writes []storage.Write, k *keeper) {
	i := 0
	for _, w := range writes {
		i = s.spans.find(w.Effect.Key, i)
		sp := s.spans.all[i]
		// If a later log entry has written the key again, the timer belongs to that write, and
		// stays.
		if t := s.timers[string(w.Effect.Key)]; t != nil && t.lsn <= w.LSN {
			s.storedTimer(t, w.Effect.Expires, sp, k)
		}
		sp.written(w.Effect.Kind, k.now)
		s.spans.enqueue(sp)
	}
	if s.spans.waiting.next() < s.spanAlarm {
		s.spanAlarm = 0
		s.signal()
	}
}

// Reset forgets all timers, and has all keys read from the storage again. The replica calls it when
// a copy from another node has replaced its data.
func (s *Schedule) Reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.timers {
		if t.lsn == 0 {
			s.owner.memory.Add(-t.size())
		}
	}
	s.timers = nil
	s.waiting = nil
	s.fired = map[string][]*timer{}
	s.spans = newSpans()
	s.signal()
}

// Overdue reports whether the replica may hold a value that has expired by now.
func (s *Schedule) Overdue(now uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.waiting.next() <= now || len(s.fired) > 0 || s.spans.next() <= now || s.spans.reading != nil
}

func (s *Schedule) signal() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

func (s *Schedule) add(key string, lsn uint64) *timer {
	t := &timer{key: key, lsn: lsn}
	if s.timers == nil {
		s.timers = map[string]*timer{}
	}
	s.timers[key] = t
	if lsn == 0 {
		s.owner.memory.Add(t.size())
	}
	return t
}

// arm sets the time of a timer. It wakes the replica's goroutine if that would sleep past this
// time.
func (s *Schedule) arm(t *timer, at uint64) {
	s.waiting.set(t, at)
	if at < s.timerAlarm {
		s.timerAlarm = 0
		s.signal()
	}
}

func (s *Schedule) remove(t *timer) {
	if t.lsn == 0 {
		s.owner.memory.Add(-t.size())
	}
	s.waiting.remove(t)
	delete(s.timers, t.key)
	if len(s.timers) == 0 {
		s.timers = nil // a map never shrinks
	}
}

// hasFired reports whether a timer has fired, and no commit has moved or removed it since.
func (s *Schedule) hasFired(t *timer) bool { return t.place == 0 && s.timers[t.key] == t }

// fire moves the timers whose time has come from s.waiting to s.fired.
func (s *Schedule) fire(now uint64) {
	for {
		more := s.fireSome(now)
		if !more {
			return
		}
	}
}

// fireSome is one part of [Schedule.fire]. It handles up to [timersPerLock] timers, so that it
// holds the lock only briefly, and reports whether more are due.
func (s *Schedule) fireSome(now uint64) (more bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for n := 0; n < timersPerLock && s.waiting.next() <= now; n++ {
		t := s.waiting.take()
		class := s.owner.node.Class(t.key)
		s.fired[class] = append(s.fired[class], t)
	}
	return s.waiting.next() <= now
}

// due returns up to limit timers that have fired, so that the caller can delete their keys. It
// takes one from each group of related keys ([Node.Class]) in rotation, and within a group the
// newest first. So a key need not wait for a million others that expired before it, or that are in
// another group. Afterwards the caller passes the timers to [Schedule.takeBack].
func (s *Schedule) due(limit int) (due []*timer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.fired) > 0 && len(due) < limit {
		for class, timers := range s.fired {
			t := pop(&timers)
			if s.hasFired(t) {
				due = append(due, t)
			}
			s.fired[class] = timers
			if len(timers) == 0 {
				delete(s.fired, class)
			}
			if len(due) == limit {
				break
			}
		}
	}
	return due
}

// takeBack gets the timers from [Schedule.due] after the attempt to delete their keys. The commit
// of a deletion has removed its timer already. For the keys that are left, takeBack plans another
// attempt. failed is set if the attempt has returned an error.
func (s *Schedule) takeBack(timers []*timer, now uint64, failed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range timers {
		if !s.hasFired(t) {
			continue
		}
		if failed || t.lsn != 0 {
			// The delay is random, so that the keys spread over different batches. One damaged key
			// would otherwise make the same batch fail again and again.
			s.arm(t, now+retryAfter+rand.Uint64N(maxRetryAfter-retryAfter))
			continue
		}
		// The primary has found that the key has not expired: the timer was outdated, or the clock
		// has moved back. Reading the key's [span] will show its real expiry.
		s.remove(t)
		sp := s.spans.all[s.spans.find([]byte(t.key), 0)]
		sp.lower(now + retryAfter)
		s.spans.enqueue(sp)
	}
}

// next returns the time until which the replica's goroutine may sleep. It also notes that time, so
// that the goroutine is woken if a timer or a [span] becomes due earlier. A replica that is not the
// primary deletes nothing, and only reads spans.
func (s *Schedule) next(primary bool) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.timerAlarm = 0
	s.spanAlarm = s.spans.next()
	if !primary {
		if s.spanAlarm == 0 || s.spanAlarm > never-followerDelay {
			return s.spanAlarm
		}
		return s.spanAlarm + followerDelay
	}
	if len(s.fired) == 0 {
		s.timerAlarm = s.waiting.next()
	}
	return min(s.timerAlarm, s.spanAlarm)
}

// Rescan makes the schedule search the storage again, because a repair has added keys to it.
func (s *Schedule) Rescan() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.spans = newSpans()
	s.signal()
}
