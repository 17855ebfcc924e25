package admin

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// noEvents says why kvctl events needs the store.
const noEvents = "ClusterKit keeps no event history: the application can log the changes that ClusterKit.Watch reports"

// historyAge is how long the nodes keep an event.
const historyAge = time.Hour

// eventList is the output of kvctl events.
type eventList struct {
	Events []api.Event `json:"events"`
	// Missing are the nodes that did not respond. They may have seen other events.
	Missing []string `json:"missing,omitempty"`
}

func (k *kvctl) eventsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "events",
		Short: "Show the joins, failed and degraded nodes, drains and failovers of the last hour",
		Long: `Show the joins, failed and degraded nodes, drains and failovers of the last hour, the oldest first.

The nodes keep these events in memory, and the command merges those of all nodes that respond.
It works without a quorum, but the cluster records no events until it has one again.`,
		Args: session.Named(),
	}
	o := session.OutputOf(cmd)
	since := cmd.Flags().Duration("since", historyAge, "show only the events of this last period, such as 10m")
	limit := cmd.Flags().Int("limit", 0, "show only this number of the newest events (default: all)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *since <= 0 {
			return fmt.Errorf("%w: --since is %v: use a positive duration, like 10m", session.ErrUsage, *since)
		}
		if cmd.Flags().Changed("limit") && *limit < 1 {
			return fmt.Errorf("%w: --limit is %d: use 1 or more", session.ErrUsage, *limit)
		}
		return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
			history, err := a.history(ctx)
			if err != nil {
				return err
			}
			list := eventList{Events: history.Events, Missing: history.Missing}
			if *since < historyAge { // otherwise the nodes decide, whose clocks may differ from this one
				list.dropBefore(time.Now().Add(-*since))
			}
			list.keepNewest(*limit)
			printEventNotes(k.Stderr, history, *since)
			return k.Print(o, list, func() error { return list.print(k.Stdout) })
		})
	}
	return cmd
}

// history returns the history of the cluster. A node without a map knows only its own, so the other
// endpoints are asked next.
func (a *admin) history(ctx context.Context) (api.History, error) {
	var history api.History
	for range a.Endpoints() {
		a.SkipSilent(ctx)
		history = api.History{Events: []api.Event{}}
		if _, err := a.Call(ctx, http.MethodGet, kvwire.PathClusterHistory, nil, &history); err != nil {
			return api.History{}, err
		}
		if history.Cluster {
			break
		}
		a.NextEndpoint()
	}
	return history, nil
}

func (l *eventList) dropBefore(start time.Time) {
	l.Events = slices.DeleteFunc(l.Events, func(e api.Event) bool { return e.Time.Before(start) })
}

// keepNewest keeps all events if limit is 0.
func (l *eventList) keepNewest(limit int) {
	if limit > 0 && len(l.Events) > limit {
		l.Events = l.Events[len(l.Events)-limit:]
	}
}

func (l *eventList) print(w io.Writer) error {
	if len(l.Events) == 0 {
		_, err := fmt.Fprintln(w, "No events.")
		return err
	}
	tw := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintln(tw, "TIME\tAGO\tEVENT")
	for _, e := range l.Events {
		ago := max(0, time.Since(e.Time)).Truncate(time.Second)
		fmt.Fprintf(tw, "%s\t%v\t%s\n", e.Time.Local().Format(time.RFC3339), ago, oneLine(e.Text))
	}
	return tw.Flush()
}

// printEventNotes says why the list may lack events.
func printEventNotes(w io.Writer, history api.History, since time.Duration) {
	if since > historyAge {
		fmt.Fprintln(w, "The nodes keep only the events of the last hour.")
	}
	if !history.Cluster {
		fmt.Fprintf(w, "These are only the events that %s has seen, because it cannot ask the other nodes.\n", oneLine(history.Node))
	}
	if len(history.Missing) > 0 {
		fmt.Fprintf(w, "No response from %s. The list has the events that the other nodes have seen.\n", oneLine(strings.Join(history.Missing, ", ")))
	}
}

// oneLine quotes a text that has control characters, also for a pipe: it could forge a line there.
func oneLine(text string) string {
	if strings.ContainsFunc(text, session.IsControl) {
		return strconv.Quote(text)
	}
	return text
}
