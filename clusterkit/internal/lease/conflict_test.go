package lease

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/fault"
)

func TestConflictLastsAsLongAsTheLeaseAllows(t *testing.T) {
	inUse := NodeIDInUse{Reason: "by another"}
	for _, lease := range []time.Duration{100 * time.Millisecond, defaultLease, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			var c Conflict
			grace := 2*SessionTimeout(lease) + electionTime
			for range 2 {
				if c.Outlasts(inUse, lease) {
					t.Fatalf("lease %s: turned away at once", lease)
				}
				<-time.After(grace)
				if c.Outlasts(inUse, lease) {
					t.Fatalf("lease %s: turned away after %s: its predecessor's session may be open", lease, grace)
				}
				// There was no leader, so no sessions ended in the meantime.
				if c.Outlasts(fault.ErrNoLeader, lease) {
					t.Fatalf("lease %s: turned away for want of a leader", lease)
				}
				<-time.After(1)
			}
			c.Outlasts(inUse, lease)
			<-time.After(grace + 1)
			if !c.Outlasts(inUse, lease) {
				t.Errorf("lease %s: another node has had the ID for more than %s", lease, grace)
			}
			if c.Outlasts(nil, lease) || c.Outlasts(inUse, lease) {
				t.Errorf("lease %s: an old conflict is counted after a success", lease)
			}
		})
	}
}
