package resp

import "time"

const errNoTime = refusal("CLUSTERDOWN this node does not know the time of the cluster yet")

// clock is [Options.Now].
type clock func() time.Time

// unixMilli returns the cluster's time of day in milliseconds.
func (c clock) unixMilli() (int64, error) {
	now := c()
	if now.IsZero() {
		return 0, errNoTime
	}
	return now.UnixMilli(), nil
}
