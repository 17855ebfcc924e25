package scenarios

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// A primary dies after it has sent writes to its replicas, and before it has answered. The clients
// repeat these writes, and each counts once.
func TestIncrementsAreExecutedOnce(t *testing.T) {
	t.Parallel()
	run(t, partitions(3), func(_ *testing.T, w *world) {
		l := w.startLoad()
		for _, leads := range []bool{false, true} {
			l.awaitWrites()
			victim := w.Leader()
			if !leads {
				victim = w.otherThan(victim)
			}
			w.CutOneWay(victim, clustertest.Outside)
			inside := w.Store(w.otherThan(victim)).Client()
			w.Eventually("a write that is executed and not answered", func() bool { return l.unanswered(inside) })
			w.PowerOff(victim)
			w.Heal()
			l.awaitWrites()
			w.Restart(victim)
			w.settle()
		}
		l.finish()
	})
}

// unanswered reports whether a counter has a write that its client still waits for.
func (l *load) unanswered(kv *client.Client) bool {
	for _, c := range l.counters[:countersOfKind] { // those with increments
		count, _, err := readCounter(l.w.t.Context(), kv, c.key)
		must(l.w.t, "read "+c.key, err)
		<-time.After(time.Millisecond) // an answer that is under way arrives
		if count > c.acknowledged.Load() {
			return true
		}
	}
	return false
}

// Without a majority, the map still shows the dead node as up. The error must not count it.
func TestErrorNamesTheDeadOneOfTwoNodes(t *testing.T) {
	t.Parallel()
	config := kvtest.Config{Nodes: 2, Cluster: clusterkit.Config{PartitionCount: 1, ReplicationFactor: 2, MinInSync: 2}}
	run(t, config, func(t *testing.T, w *world) {
		primary := w.WaitPrimary("a")
		dead := w.otherThan(primary)
		w.Kill(dead)
		var answer string
		w.Eventually("a write to be refused", func() bool {
			var status int
			status, answer = w.Request(primary, http.MethodPut, kvwire.PathKV+"a", "x")
			return status == http.StatusServiceUnavailable && !strings.Contains(answer, "unknown")
		})
		if want := "writes need 2 in-sync replicas, 1 left: the primary is receiving no acknowledgments from " + dead; !strings.Contains(answer, want) {
			t.Errorf("the answer is %s, want %q", answer, want)
		}
	})
}
