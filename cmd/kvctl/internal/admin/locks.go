package admin

import (
	"cmp"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const defaultLockRows = 1000

// lockList is the output of kvctl locks.
type lockList struct {
	Locks []api.ListedLock `json:"locks"`
	// Truncated is set if there are more locks than --limit.
	Truncated bool `json:"truncated,omitempty"`
}

func (k *kvctl) locksCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "locks [PREFIX]",
		Short: "List the held locks with their holders, age and waiters",
		Long: `List the held locks by name, with their holders, age and number of waiters.

NAME and PROCESS (host and PID) are what the holder has reported. Only an admin sees the holders
of other users.`,
	}
	var prefix string
	session.TakePrefix(cmd, &prefix)
	o := session.OutputOf(cmd)
	limit := cmd.Flags().Int("limit", defaultLockRows, "maximum number of locks to list")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *limit < 1 {
			return fmt.Errorf("%w: --limit is %d: use 1 or more", session.ErrUsage, *limit)
		}
		c, err := k.NewClient(k.Timeout)
		if err != nil {
			return err
		}
		defer c.Close()
		list := lockList{Locks: []api.ListedLock{}}
		for cursor := ""; len(list.Locks) <= *limit; {
			page, err := c.Locks(cmd.Context(), prefix, cursor)
			if err != nil {
				return err
			}
			list.Locks = append(list.Locks, page.Locks...)
			if cursor = page.Cursor; cursor == "" {
				break
			}
		}
		if len(list.Locks) > *limit {
			list = lockList{Locks: list.Locks[:*limit], Truncated: true}
			fmt.Fprintln(k.Stderr, "There are more locks: use a longer PREFIX, or a higher --limit.")
		}
		if len(list.Locks) == 0 {
			k.WarnOfPattern(prefix)
		}
		return k.Print(o, list, func() error { return list.print(k.Stdout) })
	}
	return cmd
}

func (l lockList) print(w io.Writer) error {
	tw := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintln(tw, mark(len(l.Locks) == 0, "No locks are held.", "LOCK\tAGE\tTTL\tWAITERS\tNAME\tPROCESS\tUSER\tADDRESS"))
	seconds := func(ms int64) string { return (time.Duration(ms) * time.Millisecond).Round(time.Second).String() }
	for _, lock := range l.Locks {
		holder := cmp.Or(lock.Holder, &api.Holder{})
		age := mark(lock.Holder != nil, seconds(lock.Age), "-")
		ttl := mark(lock.TTL > 0, seconds(lock.TTL), "-")
		name := mark(holder.Restricted, "(another user)", nameCell(w, holder.Name))
		fmt.Fprintf(tw, "%s\t%s\t%s\t%d\t%s\t%s\t%s\t%s\n", nameCell(w, cmp.Or(string(lock.NameBase64), lock.Name)), age, ttl, lock.Waiters,
			name, nameCell(w, holder.Process), orDash(holder.User), orDash(holder.Address))
	}
	return tw.Flush()
}
