package route

import (
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// outageMemory is how long a pipeline does not wait again for a primary that it has given up on.
// Each of its requests would otherwise delay those for the other nodes by a whole timeout.
const outageMemory = time.Second

// outage is such a primary. Its ID is empty for the partitions without one.
type outage struct {
	primary string
	until   time.Time
}

// followsOutage reports whether the request goes to a primary that its caller has just given up on.
func (c *call) followsOutage() bool {
	last := c.caller.outage
	return c.err == nil && c.start.Before(last.until) && c.router.cluster.Map().Partitions[c.partition].Primary == last.primary
}

// noteOutage records the primary of a request that has failed, if it has waited in vain.
func (c *call) noteOutage() {
	now := time.Now()
	waited := now.Sub(c.start) >= c.deadline.Sub(c.start)/2
	if waited && c.route.Partition != nil && errors.Is(c.err, api.ErrUnavailable) {
		c.caller.outage = outage{primary: c.route.Partition.Primary, until: now.Add(outageMemory)}
	}
}
