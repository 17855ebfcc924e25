package backup

import (
	"cmp"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// clusterClock returns a clock that continues the time of a status that has just arrived. If
// the clock of this machine decided and was wrong, a restore would omit values as expired.
func clusterClock(s *client.Status) func() time.Time {
	arrived := time.Now()
	start := cmp.Or(s.Time, arrived)
	return func() time.Time { return start.Add(time.Since(arrived)) }
}
