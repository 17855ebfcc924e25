package busy

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/clients"
)

const (
	// windowSeconds is the time that the rates cover.
	windowSeconds = 10
	// keptKeys is the number of keys that a node keeps of each second, and that it reports.
	keptKeys = 256
)

// window has the last seconds of one node.
type window struct {
	mu      sync.Mutex
	seconds []second // the oldest first
}

// second does not change once it is in the window. It is longer than its name on a node that stalls.
type second struct {
	tally
	clients clients.Tally
	length  time.Duration
}

// report is what a node tells the others about its window. Its JSON must not change between releases.
type report struct {
	Partitions map[int]api.Rates `json:"partitions"`
	Keys       []reportedKey     `json:"keys"`
	Clients    []reportedClient  `json:"clients"`
}

type reportedKey struct {
	Name      []byte `json:"name"`
	Truncated bool   `json:"truncated,omitempty"`
	Database  int    `json:"db"`
	Partition int    `json:"partition"`
	api.Rates
}

func (k reportedKey) id() keyID {
	return keyID{database: k.Database, partition: k.Partition, name: string(k.Name), truncated: k.Truncated}
}

// add appends a second, and drops the oldest one if the window is full.
func (w *window) add(samples tally, usage clients.Tally, length time.Duration) {
	samples.keys = busiest(samples.keys, keptKeys)
	usage = usage.Limit(keptClients)
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.seconds) == windowSeconds {
		w.seconds = slices.Delete(w.seconds, 0, 1)
	}
	w.seconds = append(w.seconds, second{samples, usage, length})
}

// usage returns what the clients have cost in the whole window, and its length.
func (w *window) usage() (sum clients.Tally, length time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	sum = clients.Tally{}
	for _, s := range w.seconds {
		sum.AddLater(s.clients)
		length += s.length
	}
	return sum, length
}

// report returns the rates of the partitions and keys over the whole window.
func (w *window) report() report {
	w.mu.Lock()
	seconds := slices.Clone(w.seconds)
	w.mu.Unlock()

	sum := newTally()
	var length time.Duration
	for _, s := range seconds {
		sum.add(s.tally)
		length += s.length
	}
	maps.DeleteFunc(sum.keys, func(_ keyID, c count) bool { return !c.reliable() })

	r := report{Partitions: map[int]api.Rates{}}
	for partition, c := range sum.partitions {
		r.Partitions[partition] = c.per(length.Seconds())
	}
	for key, c := range busiest(sum.keys, keptKeys) {
		r.Keys = append(r.Keys, reportedKey{
			Name:      []byte(key.name),
			Truncated: key.truncated,
			Database:  key.database,
			Partition: key.partition,
			Rates:     c.per(length.Seconds()),
		})
	}
	return r
}
