package keys

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// lateWatch is the delay from which on kvctl says when a watch has begun.
const lateWatch = time.Second

func (k *kvctl) watchCommand() *cobra.Command {
	var prefix, cursor, output string
	cmd := &cobra.Command{
		Use:     "watch [PREFIX]",
		Short:   "Watch a key prefix and print changes until interrupted",
		Example: "  kvctl watch user:\n  kvctl watch --prefix user: -o json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if output != "text" && output != "json" {
				return session.Usage(fmt.Errorf("--output is %q: use text or json", output))
			}
			printEvent := k.printChanges
			if output == "json" {
				printEvent = k.printEvent
			}
			if cursor == "" && cmd.Flags().Changed("cursor") { // a script has no cursor in its first run
				k.Notices.Printf("--cursor is empty, so the watch begins now and reports no earlier change")
			}
			var interrupted atomic.Bool
			waitFor := func(cause error) {
				interrupted.Store(true)
				k.Notices.Printf("the watch is waiting for the cluster at %s: %v", strings.Join(k.Endpoints, ", "), cause)
			}
			// A watch that has begun outlasts any outage, because its cursor loses no change.
			c, err := k.NewClientWith(client.Config{Timeout: k.Timeout, ShouldRetry: func(r client.Retry) bool {
				if r.Stalled >= session.NoticeDelay {
					waitFor(r.Cause)
				}
				return !session.WrongToken(r)
			}})
			if err != nil {
				return err
			}
			defer c.Close()
			defer k.Monitor(cmd.Context(), c, func(s *client.Status, err error) {
				if err = firstOutage(s, err); errors.Is(err, api.ErrUnavailable) {
					waitFor(err)
				} else if interrupted.Swap(false) {
					k.Notices.Printf("the cluster is available again")
				}
			})()
			k.WarnOfPattern(prefix)
			start, begun := time.Now(), cursor != ""
			for event, err := range c.Watch(cmd.Context(), prefix, cursor) {
				if err != nil && cmd.Context().Err() != nil {
					return nil // interrupted by the user
				}
				if err != nil {
					return err
				}
				if waited := time.Since(start); !begun && waited > lateWatch {
					k.Notices.Printf("the watch took %v to start: earlier changes may be missing", waited.Round(time.Second))
				}
				begun = true
				if err := printEvent(event); err != nil {
					return err
				}
			}
			return nil
		},
	}
	session.TakePrefix(cmd, &prefix)
	cmd.Flags().StringVar(&cursor, "cursor", "", "resume after the event with this cursor")
	cmd.Flags().StringVarP(&output, "output", "o", "text", "output format: text, or json (one event per line, with its cursor)")
	return cmd
}

// firstOutage returns the error of a status, or else that of its first unavailable partition.
func firstOutage(s *client.Status, err error) error {
	for i := 0; err == nil && i < len(s.Partitions); i++ {
		err = session.Outage(s, s.Partitions[i])
	}
	return err
}

// printChanges prints a line of text for each change of an event.
func (k *kvctl) printChanges(event client.Event) (err error) {
	for _, change := range event.Changes {
		name := session.PrintableName(k.Stdout, strconv.Quote(change.Key))
		switch {
		case change.Deleted:
			_, err = fmt.Fprintf(k.Stdout, "deleted %s\n", name)
		case change.Type != "":
			_, err = fmt.Fprintf(k.Stdout, "changed the %s %s\n", change.Type, name)
		default:
			_, err = fmt.Fprintf(k.Stdout, "set %s to %q\n", name, change.Data)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (k *kvctl) printEvent(event client.Event) error {
	line := struct {
		Changes []api.Change `json:"changes"`
		Cursor  string       `json:"cursor"`
	}{make([]api.Change, len(event.Changes)), event.Cursor}
	for i, c := range event.Changes {
		line.Changes[i] = api.Change{
			Key: []byte(c.Key), Value: c.Data, Type: c.Type, Deleted: c.Deleted, Expired: c.Expired,
			Version: c.Version, TTL: c.TTL.Milliseconds(), Database: k.Database.Number,
		}
	}
	encoded, err := api.Marshal(line)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(k.Stdout, "%s\n", encoded)
	return err
}
