package route

import (
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// outageMemory is how long a caller remembers an [outage].
const outageMemory = time.Second

// outage is a primary for which a request of a pipeline has waited in vain. The caller's next requests
// for that node make one attempt, and do not wait. A pipeline runs in order, so a hundred requests for a
// dead node would otherwise delay those for the other nodes by a hundred timeouts.
//
// The ID of the primary is empty if the partition had none.
type outage struct {
	primary string
	until   time.Time
}

// followsOutage reports whether the request goes to a primary for which an earlier request of its caller
// has just waited in vain: see [outage].
func (c *call) followsOutage() bool {
	last := c.caller.outage
	return c.err == nil && c.start.Before(last.until) && c.router.cluster.Map().Partitions[c.partition].Primary == last.primary
}

// noteOutage records an [outage] if the request has waited for half its time or more, and has failed
// because its primary was unavailable.
func (c *call) noteOutage() {
	now := time.Now()
	waited := now.Sub(c.start) >= c.deadline.Sub(c.start)/2
	if waited && c.route.Partition != nil && errors.Is(c.err, api.ErrUnavailable) {
		c.caller.outage = outage{primary: c.route.Partition.Primary, until: now.Add(outageMemory)}
	}
}
