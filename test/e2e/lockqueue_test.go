package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// lockQueue is a lock that the test holds, and its waiters. Their tokens show the order of their turns.
type lockQueue struct {
	t      *testing.T
	ctx    context.Context
	c      *localcluster.Cluster
	name   string
	holder *client.Lock
	tokens []chan uint64
}

func newLockQueue(t *testing.T, ctx context.Context, c *localcluster.Cluster, name string) *lockQueue {
	t.Helper()
	holder, err := harness.ClientOf(t, c, 0).Lock(ctx, name, time.Hour)
	must(t, "lock", err)
	return &lockQueue{t: t, ctx: ctx, c: c, name: name, holder: holder}
}

func (q *lockQueue) url(node int) string {
	return "http://" + q.c.Nodes()[node].HTTPAddr + kvwire.PathLocks + q.name
}

func (q *lockQueue) awaitWaiters(want int) {
	q.t.Helper()
	await.True(q.t, fmt.Sprint(q.name, " has ", want, " waiters"), func() bool {
		var held api.Lock
		body, err := harness.Get(q.ctx, q.url(slices.IndexFunc(q.c.Nodes(), (*localcluster.Node).Running)))
		return err == nil && json.Unmarshal(body, &held) == nil && held.Token != 0 && held.Waiters == want
	})
}

// add starts a waiter that returns its token, and returns when it is in the queue.
func (q *lockQueue) add(wait func() (uint64, error)) {
	q.t.Helper()
	token := make(chan uint64, 1)
	q.tokens = append(q.tokens, token)
	go func() {
		got, err := wait()
		if err != nil && q.ctx.Err() == nil {
			q.t.Errorf("a waiter for %s: %v", q.name, err)
		}
		token <- got
	}()
	q.awaitWaiters(len(q.tokens))
}

func (q *lockQueue) addClient(node int) {
	q.t.Helper()
	cl := harness.ClientOf(q.t, q.c, node)
	q.add(func() (uint64, error) {
		lock, err := cl.Lock(q.ctx, q.name, time.Hour)
		if err != nil {
			return 0, err
		}
		return lock.Token, lock.Unlock(q.ctx)
	})
}

func (q *lockQueue) curl(node int) *exec.Cmd {
	return exec.CommandContext(q.ctx, "curl", "-sSf", "--noproxy", "*", "-d", "ignored", q.url(node)+"?ttl=1h&wait=1h")
}

func (q *lockQueue) addCurl(node int) {
	q.t.Helper()
	q.add(func() (uint64, error) {
		var held api.Lock
		out, err := q.curl(node).Output()
		if err := errors.Join(err, json.Unmarshal(out, &held)); err != nil {
			return 0, err
		}
		return held.Token, exec.CommandContext(q.ctx, "curl", "-sSf", "--noproxy", "*", "-X", "DELETE", fmt.Sprint(q.url(node), "?token=", held.Token)).Run()
	})
}

func (q *lockQueue) kvctl(program string, node int, flags ...string) *exec.Cmd {
	args := slices.Concat([]string{"--endpoints", q.c.Nodes()[node].HTTPAddr, "lock", q.name, "--ttl", "1h"}, flags, []string{"--", "printenv", "LOCK_TOKEN"})
	cmd := exec.CommandContext(q.ctx, program, args...)
	cmd.Env = append(cmd.Environ(), harness.PromptExit)
	return cmd
}

func printedToken(cmd *exec.Cmd) (token uint64, err error) {
	out, err := cmd.Output()
	if err == nil {
		_, err = fmt.Sscan(string(out), &token)
	}
	return token, err
}

// expectOrder releases the lock and at once asks for it again. All waiters must come first, in order.
func (q *lockQueue) expectOrder() {
	q.t.Helper()
	cl := harness.ClientOf(q.t, q.c, 0)
	must(q.t, "unlock", q.holder.Unlock(q.ctx))
	again, err := cl.TryLock(q.ctx, q.name, time.Hour)
	if errors.Is(err, api.ErrConditionFailed) {
		again, err = cl.Lock(q.ctx, q.name, time.Hour)
	}
	must(q.t, "lock again", err)
	must(q.t, "unlock", again.Unlock(q.ctx))
	tokens := []uint64{q.holder.Token}
	for _, token := range q.tokens {
		tokens = append(tokens, <-token)
	}
	if tokens = append(tokens, again.Token); !slices.IsSorted(tokens) {
		q.t.Errorf("the tokens in the order of arrival are %v", tokens)
	}
}

// checkLockQueue lets other programs wait for locks. The locks have a time to live of an hour, so a
// grant that goes astray ends the test.
func checkLockQueue(t *testing.T, ctx context.Context, c *localcluster.Cluster) {
	need.Program(t, "curl")
	t.Run("all kinds of clients on all nodes keep their order", func(t *testing.T) {
		q := newLockQueue(t, ctx, c, "order")
		for node := range 3 {
			q.addCurl(node)
			q.addClient((node + 1) % 3)
			q.add(func() (uint64, error) { return printedToken(q.kvctl(kvctl, (node+2)%3)) })
		}
		q.expectOrder()
	})
	t.Run("waiters that are gone block no others", func(t *testing.T) {
		q := newLockQueue(t, ctx, c, "gone")
		for node, cmd := range []*exec.Cmd{q.curl(0), q.curl(1), q.kvctl(kvctl, 2)} {
			must(t, "start", cmd.Start())
			q.awaitWaiters(1)
			must(t, fmt.Sprint("kill ", node), cmd.Process.Kill())
			_ = cmd.Wait() // it was killed
			q.awaitWaiters(0)
		}
		impatient := q.kvctl(kvctl, 1, "--wait", "500ms")
		if out, _ := impatient.CombinedOutput(); impatient.ProcessState.ExitCode() != 3 || !strings.Contains(string(out), "is held") {
			t.Errorf("kvctl ends with %v: %s", impatient.ProcessState, out)
		}
		q.awaitWaiters(0)

		suspended := q.kvctl(kvctl, 0)
		var printed strings.Builder
		suspended.Stdout = &printed
		must(t, "start", suspended.Start())
		q.awaitWaiters(1)
		must(t, "suspend", suspended.Process.Signal(syscall.SIGSTOP))
		localcluster.AwaitStop(suspended.Process.Pid) // otherwise it may still take the lock for an hour
		must(t, "unlock", q.holder.Unlock(ctx))
		next, err := harness.ClientOf(t, c, 1).Lock(ctx, q.name, time.Hour)
		must(t, "lock", err)
		must(t, "continue", suspended.Process.Signal(syscall.SIGCONT))
		q.awaitWaiters(1)
		must(t, "unlock", next.Unlock(ctx))
		must(t, "kvctl", suspended.Wait())
		var token uint64
		if _, err := fmt.Sscan(printed.String(), &token); err != nil || token <= next.Token {
			t.Errorf("the suspended waiter ran with the token %q after %d", &printed, next.Token)
		}
	})
}
