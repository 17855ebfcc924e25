package admin

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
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
	// Since is when the nodes' record begins.
	Since time.Time `json:"events_since,omitzero"`
	// Missing are the nodes that did not respond. They may have seen other events.
	Missing []string `json:"missing,omitempty"`
}

func (k *kvctl) eventsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "events",
		Short: "Show the joins, failed and degraded nodes, drains and failovers of the last hour",
		Long: `Show the joins, failed and degraded nodes, drains and failovers of the last hour, the oldest first.
Repeated events are one line, at the time of the latest. -o json lists each of them.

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
			list := eventList{Events: history.Events, Since: history.EventsSince, Missing: history.Missing}
			if *since < historyAge { // otherwise the nodes decide, whose clocks may differ from this one
				list.dropBefore(time.Now().Add(-*since))
			}
			lines := newest(foldEvents(list.Events), *limit)
			list.Events = newest(list.Events, *limit)
			printEventNotes(k.Stderr, history, *since)
			return k.Print(o, list, func() error { return printEvents(k.Stdout, lines) })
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

// newest returns the last limit events, or all if limit is 0.
func newest(events []api.Event, limit int) []api.Event {
	if limit > 0 && len(events) > limit {
		return events[len(events)-limit:]
	}
	return events
}

// partitionCount matches the number in an event such as "node-1 took over 2 partitions from node-3".
var partitionCount = regexp.MustCompile(` (\d+) partitions?\b`)

// foldEvents replaces equal events with one, at the time of the latest. As in the console, events that differ only
// in their number of partitions count as equal, and the numbers add up.
func foldEvents(events []api.Event) (folded []api.Event) {
	kindOf := func(e api.Event) string { return partitionCount.ReplaceAllString(e.Text, "") }
	groups := map[string][]api.Event{}
	for _, e := range events {
		groups[kindOf(e)] = append(groups[kindOf(e)], e)
	}
	for _, e := range slices.Backward(events) {
		if group, isLatest := groups[kindOf(e)]; isLatest {
			folded = append(folded, api.Event{Time: e.Time, Text: summarizeEvents(group)})
			delete(groups, kindOf(e))
		}
	}
	slices.Reverse(folded)
	return folded
}

// summarizeEvents describes a group of equal events, which has the oldest first.
func summarizeEvents(group []api.Event) string {
	if len(group) == 1 {
		return group[0].Text
	}
	partitions := 0
	for _, e := range group {
		if match := partitionCount.FindStringSubmatch(e.Text); match != nil {
			count, _ := strconv.Atoi(match[1]) // it has only digits
			partitions += count
		}
	}
	text := partitionCount.ReplaceAllString(group[0].Text, " "+session.CountOf(partitions, "partition"))
	return fmt.Sprintf("%s (%d %s since %s)", text, len(group), mark(partitions > 0, "steps", "times"), group[0].Time.Local().Format(time.TimeOnly))
}

func printEvents(w io.Writer, events []api.Event) error {
	if len(events) == 0 {
		_, err := fmt.Fprintln(w, "No events.")
		return err
	}
	tw := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintln(tw, "TIME\tAGO\tEVENT")
	for _, e := range events {
		ago := max(0, time.Since(e.Time)).Truncate(time.Second)
		fmt.Fprintf(tw, "%s\t%v\t%s\n", e.Time.Local().Format(time.RFC3339), ago, oneLine(e.Text))
	}
	return tw.Flush()
}

// printEventNotes says why the list may lack events.
func printEventNotes(w io.Writer, history api.History, since time.Duration) {
	if begins := history.EventsSince; !begins.IsZero() {
		ago := max(0, time.Since(begins)).Truncate(time.Second)
		fmt.Fprintf(w, "The record begins at %s, %v ago. Earlier events are unknown.\n", begins.Local().Format(time.RFC3339), ago)
	}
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
