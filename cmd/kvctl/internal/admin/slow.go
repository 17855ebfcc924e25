package admin

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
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

const (
	defaultSlowRows = 10
	// A summary names at most maxCauses causes, each with at least minCauseShare of the time.
	maxCauses     = 5
	minCauseShare = 0.03
)

// slowOptions are the flags of kvctl slow.
type slowOptions struct {
	all   bool
	limit int
	since time.Duration
	node  string
}

func (k *kvctl) slowCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "slow",
		Short: "Show the slowest requests, their clients, and where they waited",
		Long: `Show the slow requests of all nodes, slowest first, with their clients and where they waited.

A request is slow if it takes at least SLOW_REQUEST. The nodes keep the latest ones and the slowest
of the last hour in memory, and also the latest requests that took a tenth of the threshold. The
causes are explained in docs/operate/troubleshoot.md.`,
		Args: session.Named(),
	}
	o := session.OutputOf(cmd)
	var options slowOptions
	cmd.Flags().BoolVar(&options.all, "all", false, "also list the requests that took at least a tenth of SLOW_REQUEST")
	cmd.Flags().IntVar(&options.limit, "limit", defaultSlowRows, "number of requests to list; the summary and JSON output include all")
	cmd.Flags().DurationVar(&options.since, "since", 0, "include only the requests of this last period, such as 5m (default: all)")
	cmd.Flags().StringVar(&options.node, "node", "", "include only the requests that clients sent to this node")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if options.limit < 1 {
			return fmt.Errorf("%w: --limit is %d: use 1 or more", session.ErrUsage, options.limit)
		}
		if cmd.Flags().Changed("since") && options.since <= 0 {
			return fmt.Errorf("%w: --since is %v: use a positive duration, like 5m", session.ErrUsage, options.since)
		}
		return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
			list, err := a.slowRequests(ctx, options)
			if err != nil {
				return err
			}
			for _, missing := range list.Missing {
				fmt.Fprintf(k.Stderr, "The list excludes requests to %s: %s.\n", missing.Node, missing.Reason)
			}
			if list.Restricted {
				fmt.Fprintln(k.Stderr, "Only an admin sees the clients of other users, and only an operator sees their requests.")
			}
			return k.Print(o, list, func() error { return printSlow(k.Stdout, list, options) })
		})
	}
	return cmd
}

func (a *admin) slowRequests(ctx context.Context, options slowOptions) (api.SlowRequests, error) {
	query := url.Values{kvwire.QueryLimit: {strconv.Itoa(kvwire.MaxSlowRequests)}}
	if options.node != "" {
		query.Set(kvwire.QueryNode, options.node)
	}
	var list api.SlowRequests
	a.SkipSilent(ctx)
	if _, err := a.Call(ctx, http.MethodGet, kvwire.PathSlow+"?"+query.Encode(), nil, &list); err != nil {
		return list, err
	}
	if list.Slowest == nil { // the node runs release 0.6.0
		list.Slowest = slices.SortedFunc(slices.Values(list.Requests), api.SlowestFirst)
	}
	if options.since > 0 {
		isOld := func(r api.SlowRequest) bool { return time.Since(r.Time) > options.since }
		list.Requests = slices.DeleteFunc(list.Requests, isOld)
		list.Slowest = slices.DeleteFunc(list.Slowest, isOld)
		list.BelowThreshold = slices.DeleteFunc(list.BelowThreshold, isOld)
	}
	return list, nil
}

func printSlow(w io.Writer, list api.SlowRequests, options slowOptions) error {
	tw := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	if options.since > 0 {
		fmt.Fprintf(tw, "In the last %v:\n", options.since)
	}
	printSlowSummary(tw, list)
	listed := list.Slowest
	if options.all {
		listed = slices.Concat(list.Slowest, list.BelowThreshold)
		slices.SortFunc(listed, api.SlowestFirst)
	}
	if len(listed) > 0 {
		fmt.Fprintln(tw, "\nAGO\tTOOK\tWAITED FOR\tNODE\tCLIENT\tUSER\tNAME\tOP\tIN\tOUT\tERROR\tDB\tKEY")
	}
	for _, request := range listed[:min(len(listed), options.limit)] {
		fmt.Fprintln(tw, slowRow(w, request))
	}
	if !options.all && len(list.BelowThreshold) > 0 {
		fmt.Fprintln(tw, "\nTo list the requests below the threshold too: kvctl slow --all")
	}
	return tw.Flush()
}

// printSlowSummary prints how many requests each list has, and where they spent their time.
func printSlowSummary(w io.Writer, list api.SlowRequests) {
	thresholds := slices.Compact(slices.Sorted(maps.Values(list.Thresholds)))
	threshold := "SLOW_REQUEST"
	switch {
	case len(thresholds) == 0:
		fmt.Fprintln(w, "No node has reported.")
		return
	case len(thresholds) == 1 && thresholds[0] == 0:
		fmt.Fprintln(w, "The nodes record no slow requests, because SLOW_REQUEST is 0.")
	case len(thresholds) == 1:
		threshold += " (" + kvwire.FormatSeconds(thresholds[0]) + ")"
	}
	if len(list.Requests)+len(list.BelowThreshold) == 0 {
		fmt.Fprintf(w, "No request took even a tenth of %s.\n", threshold)
		return
	}
	fmt.Fprintf(w, "At least %s: %s\n", threshold, summaryOf(list.Requests))
	fmt.Fprintf(w, "At least a tenth of it: %s\n", summaryOf(list.BelowThreshold))
}

// summaryOf returns a text such as "12 requests, 1s to 40s ago, waited for follower node-3 (97%)".
func summaryOf(requests []api.SlowRequest) string {
	if len(requests) == 0 {
		return "no requests"
	}
	newest, oldest := agoOf(requests[0]), agoOf(requests[len(requests)-1])
	if len(requests) == 1 {
		return fmt.Sprintf("1 request, %v ago, waited for %s", newest, causesOf(requests))
	}
	return fmt.Sprintf("%d requests, %v to %v ago, waited for %s", len(requests), newest, oldest, causesOf(requests))
}

// causesOf returns the main causes of some requests, each with its share of their time.
func causesOf(requests []api.SlowRequest) string {
	seconds := map[string]float64{}
	total := 0.0
	for _, request := range requests {
		for _, wait := range request.Waits {
			seconds[wait.String()] += wait.Seconds
			total += wait.Seconds
		}
	}
	longestFirst := slices.SortedFunc(maps.Keys(seconds), func(a, b string) int {
		return cmp.Or(cmp.Compare(seconds[b], seconds[a]), cmp.Compare(a, b))
	})
	var parts []string
	for _, cause := range longestFirst[:min(len(longestFirst), maxCauses)] {
		if share := seconds[cause] / total; share >= minCauseShare || len(parts) == 0 {
			parts = append(parts, fmt.Sprintf("%s (%.0f%%)", oneLine(cause), 100*share))
		}
	}
	return strings.Join(parts, ", ")
}

func agoOf(request api.SlowRequest) time.Duration {
	return max(0, time.Since(request.Time)).Truncate(time.Second)
}

// slowRow returns the cells of a request, for a table that ends up in destination.
func slowRow(destination io.Writer, r api.SlowRequest) string {
	key := "-"
	if len(r.Key) > 0 {
		key = session.PrintableName(destination, keyCell(string(r.Key), r.Truncated))
	}
	return strings.Join([]string{
		agoOf(r).String(),
		kvwire.FormatSeconds(r.Seconds),
		oneLine(api.FormatWaits(r.Waits)),
		r.Node,
		senderCells(destination, r.Sender),
		r.Op,
		size(float64(r.RequestBytes)),
		size(float64(r.ResponseBytes)),
		orDash(string(r.Error)),
		strconv.Itoa(r.Database),
		key,
	}, "\t")
}
