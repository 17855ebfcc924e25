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

// affects reports whether a call goes to the primary of the outage.
func (o *outage) affects(c *call) bool {
	return c.err == nil && c.start.Before(o.until) && c.router.cluster.Map().Partitions[c.partition].Primary == o.primary
}

// observe begins an outage if a call has waited for half its time or more, and has failed because its primary
// was unavailable.
func (o *outage) observe(c *call) {
	now := time.Now()
	waited := now.Sub(c.start) >= c.deadline.Sub(c.start)/2
	if waited && c.route.Partition != nil && errors.Is(c.err, api.ErrUnavailable) {
		*o = outage{primary: c.route.Partition.Primary, until: now.Add(outageMemory)}
	}
}
