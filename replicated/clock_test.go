package replicated

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
)

// dated answers each command with its time.
type dated struct{ *ledger }

func (dated) Apply(c Command) ([]byte, error) { return c.Time.MarshalText() }

func TestTimePassesWhileTheOnlyNodeIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := clusterkit.Config{PartitionCount: 1, ReplicationFactor: 1, MinInSync: 1}
		c := newCluster(t, 1, config, func() dated { return dated{newLedger()} }, Options{})
		for range 2 {
			id := c.WaitPrimary("key")
			answer, err := c.store(id).Update(t.Context(), "key", nil)
			var at time.Time
			if err != nil || at.UnmarshalText(answer) != nil || time.Since(at).Abs() > time.Second {
				t.Errorf("at %v, a command has the time %s, %v", time.Now(), answer, err)
			}
			if warnings := c.store(id).Warnings(); len(warnings) > 0 {
				t.Error(warnings)
			}
			c.Kill(id)
			<-time.After(time.Hour)
			c.Restart(id)
		}
	})
}
