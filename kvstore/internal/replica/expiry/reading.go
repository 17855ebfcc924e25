package expiry

import (
	"cmp"
	"slices"
)

const (
	// readKeys limits how many keys one [Expirer.step] reads from the storage.
	readKeys = 16 * spanKeys
	// spanTimers is how many keys that have not expired yet get timers when their [span] is read.
	// Without these timers, the whole span would be read again for each single expiry.
	spanTimers = 32
	// followerDelay is how many milliseconds a replica that is not the primary waits before it
	// reads a [span] that is due. The primary has deleted the expired keys by then. So the replica
	// only learns the next expiry of the span, which it needs if it becomes the primary.
	followerDelay = 30_000
	// readRetry is the delay in milliseconds before a failed reading is repeated.
	readRetry = 5_000
)

// reading is the result of reading the keys of one [span] from the storage. It is filled without
// the schedule's lock, and [Schedule.end] then turns it into timers and new spans.
type reading struct {
	// of is the list that the [span] belongs to. If [Schedule.Reset] replaces that list during the
	// reading, the result is dropped.
	of *spans
	// before is a copy of the [span] from before the reading. to is the first key of the next span,
	// or empty if there is none.
	before span
	to     string

	pieces []piece
	// rest is the first key that was not read, or empty if the reading is complete.
	rest string
	// keys counts the keys that were read, and expired those among them that have expired.
	keys, expired int
}

// piece is a run of neighboring keys that a [reading] has found. Each piece becomes a [span], which
// is how a span that has grown is divided.
type piece struct {
	from string
	// size counts the keys that have not expired. expiring lists the keys that have expired, or
	// will within the [horizon]. later is the earliest expiry of all other keys, or 0 if they have
	// none.
	size     int32
	expiring []expiring
	later    uint64
}

// expiring is a key with its expiry.
type expiring struct {
	key string
	at  uint64
}

// read reads the keys of the span from the storage. It stops early after [readKeys] keys, or after
// [spanKeys] expired ones, and then sets r.rest.
func (r *reading) read(p Partition, now uint64) error {
	return p.Expiries([]byte(r.before.from), []byte(r.to), func(key []byte, expires uint64) bool {
		if r.keys >= readKeys || r.expired >= spanKeys {
			r.rest = string(key)
			return false
		}
		r.add(p, key, expires, now)
		return true
	})
}

// add counts a stored key in the last piece, or in a new one if that is full.
func (r *reading) add(p Partition, key []byte, expires, now uint64) {
	if r.pieces[len(r.pieces)-1].size == spanKeys {
		r.pieces = append(r.pieces, piece{from: string(key)})
	}
	last := &r.pieces[len(r.pieces)-1]
	r.keys++
	if expires == 0 {
		last.size++
		return
	}
	if expires > now+horizon {
		last.size++
		last.later = min(cmp.Or(last.later, never), expires)
		return
	}
	if p.Unstored(key) {
		// A newer write of the key is still in memory. It has its own timer if it needs one, and
		// the [span] learns of it when it reaches the storage.
		return
	}
	if expires > now {
		last.size++
	} else {
		r.expired++
	}
	last.expiring = append(last.expiring, expiring{key: string(key), at: expires})
}

// readSpans reads spans that are due from the storage, and sets timers for their keys. It reads
// only as much as fits into one [Expirer.step], and finds fewer than 2*[spanKeys] expired keys.
func (s *Schedule) readSpans(p Partition, now uint64, primary bool) {
	due := now
	if !primary {
		due -= min(now, followerDelay)
	}
	var keys, expired int
	for keys < readKeys && expired < spanKeys {
		s.mu.Lock()
		r := s.spans.begin(due)
		s.mu.Unlock()
		if r == nil {
			return
		}
		err := r.read(p, now)
		s.end(r, err, now, primary)
		// keys measures the work of this step. Even an empty [span] costs a search in the storage,
		// so each counts as at least a quarter of a full one.
		keys += max(r.keys, spanKeys/4)
		expired += r.expired
	}
}

// end replaces the [span] that was read by new spans, and sets timers for the keys that expire
// first. If the reading has failed with err, the span stays, and is read again after [readRetry].
func (s *Schedule) end(r *reading, err error, now uint64, primary bool) {
	for _, p := range r.pieces {
		slices.SortFunc(p.expiring, func(a, b expiring) int { return cmp.Compare(a.at, b.at) })
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.of != s.spans {
		return // [Schedule.Reset] ran during the reading, so the result is outdated
	}
	if err != nil {
		s.spans.end([]*span{{from: r.before.from, earliest: now + readRetry, size: spanKeys + 1}})
		return
	}
	var parts []*span
	for _, p := range r.pieces {
		parts = append(parts, s.spanOf(p, now, primary))
	}
	if r.rest != "" {
		parts = append(parts, &span{from: r.rest, earliest: r.before.earliest, size: maxSpanKeys})
	}
	s.spans.end(parts)
}

// spanOf turns a piece into a span. It sets timers for up to [spanTimers] keys that expire next
// and, on the primary, for all that have expired. The span remembers the earliest expiry of the
// other keys.
func (s *Schedule) spanOf(p piece, now uint64, primary bool) *span {
	sp := &span{from: p.from, size: p.size, deletionsLeft: p.size / 2, earliest: cmp.Or(p.later, never)}
	ahead := 0
	for _, e := range p.expiring {
		t := s.timers[e.key]
		if t != nil && (t.lsn != 0 || t.at == e.at) {
			continue // the timer is newer than the storage, or agrees with it
		}
		switch {
		// The timer and the storage disagree, and either may be outdated. So both times are
		// checked: the earlier one by the timer, and the later one by the [span].
		case t != nil:
			sp.lower(max(t.at, e.at, now+1))
			s.arm(t, min(t.at, e.at))
		case e.at <= now && primary:
			s.arm(s.add(e.key, 0), e.at)
		case e.at > now && ahead < spanTimers && s.owner.hasRoom(1):
			s.arm(s.add(e.key, 0), e.at)
			ahead++
		default:
			sp.lower(max(e.at, now))
		}
	}
	return sp
}
