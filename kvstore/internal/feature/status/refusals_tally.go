package status

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// A [RefusalTally] finds the refusals that repeat: requests that pass the same limit again and
// again.
//
// A library usually repeats a refused request, and may hide the error. A job queue then stands still,
// although the cluster is healthy. So each node counts the refusals that its clients get, and shows those
// that repeat as warnings in the status, and as a metric.

const (
	// A refusal repeats once it has occurred minRepeats times. It is forgotten when it has not occurred
	// for quietTime.
	minRepeats = 3
	quietTime  = 5 * time.Minute

	// maxCounters limits the memory of a tally, and maxShown the warnings and time series of a node.
	maxCounters = 1024
	maxShown    = 16
	// maxKeyBytes is how much of a key is kept. That is more than any prefix in the rights of a user, so
	// the part has the rights of the whole key.
	maxKeyBytes = 128
	// maxLimitBytes is how much of the message of a refusal is kept.
	maxLimitBytes = 400
)

// kind is what refusals must share to count as the same, apart from their keys.
type kind struct {
	command, script string
	// limit is the message without its digits, because a message also has the size of the request, which
	// varies.
	limit string
}

// counterID names a counter. Each refusal is counted twice: with its key, and with anyKey. So a cache that
// keeps storing too large values is noticed, even if each has another key.
type counterID struct {
	kind
	anyKey   bool
	database int
	key      string
}

// counter counts one refusal.
type counter struct {
	// Repeated describes the first occurrence, so the labels of its time series do not change.
	Repeated
	last time.Time
	// order is 0 until the refusal repeats. It is then higher for one that has begun to repeat later.
	order uint64
}

// RefusalTally counts the refusals of one node. The zero value is ready to use, and its methods may be called
// concurrently.
//
// Invariant: there are at most maxCounters counters.
type RefusalTally struct {
	mu        sync.Mutex
	counters  map[counterID]*counter
	total     uint64
	lastOrder uint64
}

// Add counts a refusal.
func (t *RefusalTally) Add(r command.Refusal) {
	first := Repeated{
		Command:   r.Command,
		Script:    r.Script,
		Database:  r.Database,
		Key:       slices.Clone(r.Key[:min(len(r.Key), maxKeyBytes)]),
		Truncated: len(r.Key) > maxKeyBytes,
		Limit:     printable(r.Limit[:min(len(r.Limit), maxLimitBytes)]),
	}
	k := kind{command: first.Command, script: first.Script, limit: withoutDigits(first.Limit)}
	now := time.Now()

	t.mu.Lock()
	defer t.mu.Unlock()
	t.total++
	t.count(counterID{kind: k, database: first.Database, key: string(first.Key)}, first, now)
	first.KeysVary = true
	t.count(counterID{kind: k, anyKey: true}, first, now)
}

// count adds an occurrence to a counter. first describes it, in case the counter is new.
func (t *RefusalTally) count(id counterID, first Repeated, now time.Time) {
	c := t.counters[id]
	if c == nil && len(t.counters) == maxCounters {
		t.evict(now)
	}
	if c == nil || c.hasEnded(now) {
		if t.counters == nil {
			t.counters = map[counterID]*counter{}
		}
		c = &counter{Repeated: first}
		t.counters[id] = c
	}
	c.last = now
	c.Count++
	if c.Count == minRepeats {
		t.lastOrder++
		c.order = t.lastOrder
	}
}

func (c *counter) hasEnded(now time.Time) bool { return now.Sub(c.last) >= quietTime }

// evict removes one counter. It draws a few at random, and takes one that has ended or does not repeat if
// there is one. Otherwise it takes the one that began to repeat last, so those that are shown stay.
func (t *RefusalTally) evict(now time.Time) {
	const draws = 2*maxShown + 1 // each that is shown has two counters
	var victim counterID
	var latest uint64
	drawn := 0
	for id, c := range t.counters {
		if c.order == 0 && !id.anyKey || c.hasEnded(now) {
			victim = id
			break
		}
		if c.order >= latest {
			victim, latest = id, c.order
		}
		drawn++
		if drawn == draws {
			break
		}
	}
	delete(t.counters, victim)
}

// Repeating returns the refusals that repeat. If there are more than maxShown, it returns those that
// began first, so that new ones cannot displace them and make ever new time series.
func (t *RefusalTally) Repeating() []Repeated {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()

	var repeating []*counter
	hasKey := map[kind]bool{}
	for id, c := range t.counters {
		switch {
		case c.hasEnded(now):
			delete(t.counters, id)
		case c.order > 0 && !id.anyKey:
			repeating = append(repeating, c)
			hasKey[id.kind] = true
		}
	}
	// The counter for any key adds nothing if one key of its kind repeats.
	for id, c := range t.counters {
		if c.order > 0 && id.anyKey && !hasKey[id.kind] {
			repeating = append(repeating, c)
		}
	}
	slices.SortFunc(repeating, func(a, b *counter) int { return cmp.Compare(a.order, b.order) })

	var shown []Repeated
	for _, c := range repeating[:min(len(repeating), maxShown)] {
		r := c.Repeated
		r.Ago = now.Sub(c.last)
		shown = append(shown, r)
	}
	return shown
}

// Total returns the number of all refusals so far.
func (t *RefusalTally) Total() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.total
}

// printable returns a copy of a message that is safe for a terminal and valid as a label. A script can
// put any bytes into its error.
func printable(message string) string {
	safe := strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return unicode.ReplacementChar
		}
		return r
	}, message)
	return strings.Clone(safe)
}

func withoutDigits(message string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsDigit(r) {
			return -1
		}
		return r
	}, message)
}
