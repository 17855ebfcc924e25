package wait

import "time"

// The delays between attempts to reach the Raft leader.
const (
	MinRetry = 10 * time.Millisecond
	MaxRetry = 200 * time.Millisecond
)
