// Package expiry deletes values when they expire, also if no client reads them.
//
// Every replica keeps a [Schedule], so a new primary need not search first. The schedule has
// two parts:
//
//   - A timer names one key and its expiry. A key has one until its write is stored, and in
//     the last minute of its life if there is room.
//   - A span covers about 256 neighboring keys of the storage, and knows only when the first
//     of them expires. At that time the replica reads the span, and sets timers.
//
// Invariant: each committed value with an expiry has a timer for that time, or it is stored and
// its span is due by then.
//
// The schedule only proposes keys. The primary checks each one under its latch, and deletes it
// through the log. So an outdated timer costs a read and deletes nothing.
package expiry

import (
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

const (
	// horizon is how many milliseconds before its expiry a stored key may have a timer.
	horizon = 60_000
	// timersPerClass is how many keys of a class in each table keep their timers although the budget
	// is used up, up to twice the budget. So a wave does not displace the keys of other classes.
	timersPerClass = 64
	// timerOverhead is about how much memory a timer takes beyond its key.
	timerOverhead = 96
	// timersPerLock limits the work under the lock, for which commits wait.
	timersPerLock = 512
	// A failed deletion is repeated after a delay in this range, in milliseconds.
	retryAfter, maxRetryAfter = 100, 500
)

// Schedule knows when the values of one replica expire. Keys are encoded for the log, and times
// are those of the cluster's clock. Its methods may be called concurrently.
type Schedule struct {
	owner *Expirer
	wake  chan struct{} // one slot

	mu     sync.Mutex
	timers map[string]*timer
	// waiting has the timers that have not fired. fired has the others by class, newest last.
	// It may also have timers that were moved or removed since.
	waiting queue[*timer]
	fired   map[string][]*timer
	spans   *spans
	// The goroutine of the replica must be woken for a timer or a span before these times.
	timerAlarm, spanAlarm uint64
}

// timer is the expiry of one key. It counts against the memory budget exactly while lsn is 0.
type timer struct {
	slot
	key string
	// lsn is the entry that has set the value, or 0 if the value is stored.
	lsn uint64
}

func (t *timer) size() int64 { return int64(len(t.key)) + timerOverhead }

// Committed records the effects of a committed entry.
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

// Stored records writes that have moved to the storage. They are sorted by key, and
// [Partition.Unstored] no longer reports them.
func (s *Schedule) Stored(writes []storage.Write) {
	k := keeper{owner: s.owner, now: s.owner.node.Now()}
	for some := range slices.Chunk(writes, timersPerLock) {
		s.mu.Lock()
		s.stored(some, &k)
		s.mu.Unlock()
	}
}

// keeper decides which of the sorted keys of one table keep their timers when they are stored.
type keeper struct {
	owner *Expirer
	now   uint64
	// count is how many keys of the last class have asked to stay beyond the budget.
	class string
	count int
}

// keep reports whether a timer stays, and counts it.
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

// storedTimer updates the timer of a write that was stored. If it removes the timer, the span of the
// key takes over the expiry.
func (s *Schedule) storedTimer(t *timer, expires uint64, sp *span, k *keeper) {
	if t.lsn == 0 { // a reading has raced with this write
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
		// The timer of a later entry stays as it is.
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

// Reset forgets everything, because a copy has replaced the data.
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

// arm sets the time of a timer, and wakes the goroutine of the replica if that is before its alarm.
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

// fire sorts the timers that are due into their classes.
func (s *Schedule) fire(now uint64) {
	for {
		more := s.fireSome(now)
		if !more {
			return
		}
	}
}

// fireSome fires as many timers as it may under the lock, and reports whether more are due.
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

// due returns up to limit timers that have fired. The classes take turns, and each gives its
// newest timers first. So a key need not wait for a wave that began before it, or in another class.
// The caller passes the timers to takeBack.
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

// takeBack takes back the timers whose keys were not deleted.
func (s *Schedule) takeBack(timers []*timer, now uint64, failed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range timers {
		if !s.hasFired(t) {
			continue
		}
		if failed || t.lsn != 0 {
			// The delays differ, so that a damaged key does not fail the same batch again.
			s.arm(t, now+retryAfter+rand.Uint64N(maxRetryAfter-retryAfter))
			continue
		}
		// The timer was outdated, or the clock has moved back.
		s.remove(t)
		sp := s.spans.all[s.spans.find([]byte(t.key), 0)]
		sp.lower(now + retryAfter)
		s.spans.enqueue(sp)
	}
}

// next returns when the goroutine of the replica has work again. Earlier work wakes it.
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
