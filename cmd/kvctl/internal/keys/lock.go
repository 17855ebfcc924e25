package keys

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/client/clusterview"
)

// lockAnswerTime is the least time that kvctl lock waits for the first answer.
const lockAnswerTime = time.Second

func (k *kvctl) lockCommand() *cobra.Command {
	var ttl, wait time.Duration
	cmd := &cobra.Command{
		Use:   "lock NAME -- COMMAND [ARGUMENT]...",
		Short: "Run a command while holding a distributed lock",
		Long: `Run a command while holding a distributed lock. Waiters acquire the lock in arrival order.

The command receives a fencing token in LOCK_TOKEN, which increases with every new holder.
kvctl exits with the command's exit code. kvctl locks lists the holders.

kvctl stops the command and all its child processes before releasing the lock. It sends them
SIGTERM when it receives a signal, when the lock is lost or about to expire, or one second after
the command exits. SIGKILL follows 5 seconds later, or sooner if the lock would expire.`,
		Args: func(cmd *cobra.Command, args []string) error {
			return session.Named("NAME", "COMMAND")(cmd, args[:min(len(args), 2)])
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			// The name lacks the command's arguments, because they may be secret.
			c, err := k.NewNamedClient(clusterview.ValidName("kvctl:" + filepath.Base(args[1])))
			if err != nil {
				return err
			}
			defer c.Close()
			lock, err := k.takeLock(cmd.Context(), c, args[0], ttl, wait)
			if err != nil {
				return err
			}
			result, err := k.runLocked(cmd.Context(), lock, ttl, args[1:])
			unlock := lock.Unlock(context.WithoutCancel(cmd.Context()))
			switch result.Stopped {
			case Expiring:
				fmt.Fprintln(k.Stderr, "kvctl: the job was stopped, because the lock was lost or could not be renewed in time")
				if unlock == nil {
					unlock = api.Errorf(api.CodeConditionFailed, "the lock %q was about to expire: use a longer --ttl", lock.Name)
				}
			case Signaled:
				err = session.ErrSignal
			case LeftBehind:
				fmt.Fprintln(k.Stderr, `kvctl: processes that the command left running were stopped; to let them finish, end the script with "wait"`)
			}
			if result.ExitCode > 0 {
				return session.ExitStatus(result.ExitCode)
			}
			return errors.Join(err, unlock)
		},
	}
	cmd.Flags().DurationVar(&ttl, "ttl", 10*time.Second, "time until the lock expires if kvctl stops renewing it")
	cmd.Flags().DurationVar(&wait, "wait", 0, "maximum time to wait for the lock; 0 waits indefinitely, and 1ms fails if the lock is held")
	return cmd
}

// takeLock waits for a lock, without a limit unless wait is positive. A wait can be shorter
// than a request, so the cluster always gets [lockAnswerTime] to say whether the lock is free.
func (k *kvctl) takeLock(ctx context.Context, c *client.Client, name string, ttl, wait time.Duration) (*client.Lock, error) {
	waiting := ctx
	if wait > 0 {
		var cancel context.CancelFunc
		waiting, cancel = context.WithTimeout(ctx, wait)
		defer cancel()
	}
	var held error
	if wait > 0 && wait < lockAnswerTime {
		asking, cancel := context.WithTimeout(ctx, lockAnswerTime)
		defer cancel()
		lock, err := c.TryLock(asking, name, ttl)
		if !errors.Is(err, api.ErrConditionFailed) || waiting.Err() != nil {
			return lock, err
		}
		held = err
	}
	defer k.Notices.During(waiting, "waiting until the lock %q is free; --wait limits the time", name)()
	lock, err := c.Lock(waiting, name, ttl)
	if err != nil && held != nil && waiting.Err() != nil {
		return nil, held
	}
	return lock, err
}

// runLocked runs the command, and returns when all its processes have ended.
func (k *kvctl) runLocked(ctx context.Context, lock *client.Lock, ttl time.Duration, command []string) (JobResult, error) {
	return Job{
		Command: command, Env: append(os.Environ(), "LOCK_TOKEN="+strconv.FormatUint(lock.Token, 10)),
		Stdin: k.Stdin, Stdout: session.Unprotected(k.Stdout), Stderr: session.Unprotected(k.Stderr),
		Lease: lock, TTL: ttl,
	}.Run(ctx)
}
