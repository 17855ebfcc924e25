package resp

import (
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// The code in slowlog*.go keeps the latest slow commands of a node's Redis clients, for SLOWLOG.

// The limits are those of Redis. They keep the log below 1 MiB.
const (
	MaxSlowEntries = 128
	MaxSlowArgs    = 32
	maxArgBytes    = 128
)

// SlowLog has the entries. The zero value is empty. It is safe for concurrent use.
type SlowLog struct {
	mu      sync.Mutex
	entries []*SlowEntry // the oldest first
	nextID  int
}

// SlowEntry is a slow command. It does not change once it is in the log.
type SlowEntry struct {
	Ended time.Time
	Took  time.Duration
	// Args are the result of [ShownArgs] or [ShownTransaction].
	Args []string
	// Address, Name and User describe the client.
	Address, Name string
	User          api.User

	id int
}

// Add gives the entry its ID, and drops the oldest one if the log is full.
func (l *SlowLog) Add(entry *SlowEntry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	entry.id = l.nextID
	l.nextID++
	if len(l.entries) == MaxSlowEntries {
		l.entries = slices.Delete(l.entries, 0, 1)
	}
	l.entries = append(l.entries, entry)
}

// find returns the entries that match, the newest first.
func (l *SlowLog) find(matches func(*SlowEntry) bool) (found []*SlowEntry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, entry := range slices.Backward(l.entries) {
		if matches(entry) {
			found = append(found, entry)
		}
	}
	return found
}

func (l *SlowLog) remove(matches func(*SlowEntry) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = slices.DeleteFunc(l.entries, matches)
}
