//go:build compat

package e2e

import (
	"fmt"
	"os/exec"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// TestCompatLocks lets the clients and nodes of both releases share a lock. Node 0 is upgraded.
func TestCompatLocks(t *testing.T) {
	eachPeerWithout(t, protocol.LockBids, func(t *testing.T, r release.Release) {
		ctx, old := harness.Within(t, 3*time.Minute), programsOf(t, r)
		c := harness.NewCluster(t, 3, "PARTITION_COUNT=6")
		for i := range c.Nodes() {
			c.Install(i, old.kvnode)
			must(t, "start", c.Restart(ctx, i))
		}
		must(t, "wait", c.WaitInSync(ctx))
		must(t, "stop", c.Stop(ctx, 0))
		c.Install(0, kvnode)
		must(t, "restart", c.Restart(ctx, 0))
		must(t, "wait", c.WaitInSync(ctx))
		must(t, "balance", exec.CommandContext(ctx, kvctl, "--endpoints", c.Nodes()[0].HTTPAddr, "--timeout", "1m", "cluster", "wait", "--for", "balanced").Run())
		for i, upgraded := 0, map[bool]bool{}; len(upgraded) < 2; i++ {
			q := newLockQueue(t, ctx, c, fmt.Sprint("job", i))
			onNew := q.primary() == 0
			if upgraded[onNew] {
				must(t, "unlock", q.holder.Unlock(ctx))
				continue
			}
			upgraded[onNew] = true
			// An old client on the new node must not pass the queue, even if it polls.
			q.addCurl(0)
			q.addClient(0)
			polling := make(chan uint64, 1)
			go func() {
				token, _ := printedToken(q.kvctl(old.kvctl, 0)) // 0 is out of order
				polling <- token
			}()
			must(t, "unlock", q.holder.Unlock(ctx))
			if a, b, last := <-q.tokens[0], <-q.tokens[1], <-polling; a <= q.holder.Token || b <= a || last <= b {
				t.Errorf("primary upgraded: %v: the tokens are %d, %d, %d and %d", onNew, q.holder.Token, a, b, last)
			}

			// Today's client uses an old node, and polls it if that has no queues.
			q = newLockQueue(t, ctx, c, q.name)
			for _, program := range []string{kvctl, old.kvctl} {
				cmd := q.kvctl(program, 1, "--wait", "1s")
				err := cmd.Run()
				// The old program reports "unavailable" if its wait ends while a poll is under way.
				for program == old.kvctl && cmd.ProcessState.ExitCode() == 4 && ctx.Err() == nil {
					cmd = q.kvctl(program, 1, "--wait", "1s")
					err = cmd.Run()
				}
				if err == nil || cmd.ProcessState.ExitCode() != 3 {
					t.Errorf("%s ends with %v while the lock is held", program, cmd.ProcessState)
				}
			}
			must(t, "unlock", q.holder.Unlock(ctx))
			if token, err := printedToken(q.kvctl(kvctl, 1)); err != nil || token <= q.holder.Token {
				t.Errorf("the token %d follows %d: %v", token, q.holder.Token, err)
			}
		}
	})
}
