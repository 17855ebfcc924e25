package blocking

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
)

// A primary of release 0.3.0 gets each call on a connection of its own.

const (
	// oldWaitCall is how long a call of release 0.3.0 waits, on either side.
	oldWaitCall = 30 * time.Second
	// leaveTime is how long a call may take to end after its place was removed. Cancelling it earlier
	// would cost its connection.
	leaveTime = 200 * time.Millisecond
)

// waitOnOldPrimary makes one call. When the cycle ends, it removes the place, which ends the call.
func (s *Service) waitOnOldPrimary(cycle context.Context, primary *clusterkit.Node, q waitQuestion) (waitAnswer, error) {
	call, cancel := context.WithTimeout(s.running, oldWaitCall+takeTime)
	defer cancel()
	left := make(chan struct{})
	stop := context.AfterFunc(cycle, func() {
		defer close(left)
		s.sendLeave(primary, q.Place)
		_ = sleep.For(call, leaveTime) // it is cut short if the call has ended
		cancel()
	})
	a, err := waitEndpoint.Call(call, s.core.Engine.Peers(), primary.IP, q)
	if !stop() {
		cancel()
		<-left
	}
	return a, err
}
