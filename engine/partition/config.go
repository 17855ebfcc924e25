package partition

import "time"

// Config holds the settings of a replica.
type Config struct {
	// Node and Store identify this node and its disk.
	Node, Store string
	// Heartbeat is the interval at which a primary sends its commit LSN to a peer
	// that has no entries to receive. It also detects silent peers.
	Heartbeat time.Duration
	// IdleHeartbeat is the interval for peers that have every entry and know that all
	// are committed.
	IdleHeartbeat time.Duration
	// SilentAfter is how long an in-sync peer may leave messages unanswered before
	// the primary proposes to remove it from the in-sync set.
	SilentAfter time.Duration
	// MaxBatchBytes limits the entries of one message. MaxInflightBytes limits the
	// unacknowledged entries sent to one peer.
	MaxBatchBytes, MaxInflightBytes int
	// SurveyTimeout is how long a new primary that has just started waits for the
	// logs of absent in-sync members that MinInSync does not allow to remove. After
	// that the partition is served without them.
	SurveyTimeout time.Duration
	// TailBytes is how much of the applied log stays in memory for slow peers.
	TailBytes int
}

// DefaultConfig returns the default settings, which kvnode uses.
func DefaultConfig(node, store string) Config {
	return Config{
		Node: node, Store: store,
		Heartbeat:     80 * time.Millisecond, // one for each tick of the engine
		IdleHeartbeat: time.Second,
		SilentAfter:   time.Second,
		MaxBatchBytes: 1 << 20, MaxInflightBytes: 8 << 20,
		SurveyTimeout: 30 * time.Second,
		TailBytes:     1 << 20,
	}
}
