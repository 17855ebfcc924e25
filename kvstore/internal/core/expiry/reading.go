package expiry

import (
	"cmp"
	"slices"
)

const (
	// readKeys limits the keys that one step reads.
	readKeys = 16 * spanKeys
	// spanTimers is how many keys of a span get timers before they expire. Without them, each
	// expiry would read the whole span.
	spanTimers = 32
	// followerDelay is how many milliseconds a follower waits before it reads a span that is
	// due. The primary has deleted the keys by then, so the follower only renews its knowledge.
	followerDelay = 30_000
	// readRetry is the delay in milliseconds before a failed reading is repeated.
	readRetry = 5_000
)

// reading is what the storage has in one span.
type reading struct {
	// of are the spans that it belongs to. [Schedule.Reset] may replace them during the reading.
	of *spans
	// before is the span at the start. to is its end, or empty for the last span.
	before span
	to     string

	pieces []piece
	// rest is the first key that was not read, or empty if the reading is complete.
	rest string
	// keys counts all keys, and expired those that are due.
	keys, expired int
}

// piece is a future span.
type piece struct {
	from string
	// size counts the keys that remain. expiring has those within the horizon, and later is
	// the earliest expiry of the others, or 0.
	size     int32
	expiring []expiring
	later    uint64
}

// expiring is a key with its expiry.
type expiring struct {
	key string
	at  uint64
}

// read reads the storage until it has seen enough keys, or enough expired ones.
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
		return // it counts when it is stored
	}
	if expires > now {
		last.size++
	} else {
		r.expired++
	}
	last.expiring = append(last.expiring, expiring{key: string(key), at: expires})
}

// readSpans reads spans that are due, for one step. It finds less than 2*spanKeys expired keys.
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
		keys += max(r.keys, spanKeys/4) // a search has a cost too
		expired += r.expired
	}
}

// end makes timers and spans of a reading.
func (s *Schedule) end(r *reading, err error, now uint64, primary bool) {
	for _, p := range r.pieces {
		slices.SortFunc(p.expiring, func(a, b expiring) int { return cmp.Compare(a.at, b.at) })
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.of != s.spans {
		return // a copy has replaced the data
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

// spanOf sets timers for the first keys of a piece, and returns the span for the others.
func (s *Schedule) spanOf(p piece, now uint64, primary bool) *span {
	sp := &span{from: p.from, size: p.size, deletionsLeft: p.size / 2, earliest: cmp.Or(p.later, never)}
	ahead := 0
	for _, e := range p.expiring {
		t := s.timers[e.key]
		if t != nil && (t.lsn != 0 || t.at == e.at) {
			continue // the timer is newer than the storage, or agrees with it
		}
		switch {
		case t != nil: // one of the two times is outdated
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
