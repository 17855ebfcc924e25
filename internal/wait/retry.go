package wait

import (
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// The delays between attempts to reach the Raft leader.
const (
	MinRetry = 10 * time.Millisecond
	MaxRetry = 200 * time.Millisecond
)

// RetryBackoff doubles the delay from [MinRetry] to [MaxRetry].
var RetryBackoff = sleep.Backoff{Min: MinRetry, Max: MaxRetry}
