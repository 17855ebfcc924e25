package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/cli"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func (k *kvctl) throttleCommand() *cobra.Command {
	var rate string
	var copies int
	var reset bool
	cmd := &cobra.Command{
		Use:   "throttle",
		Short: "Show or change the cluster-wide migration limits",
		Args:  session.Named(),
	}
	f := cmd.Flags()
	f.StringVar(&rate, "bytes-per-second", "", "maximum migration rate per node in each direction, such as 32MiB (at least 64KiB); 0 means unlimited")
	f.IntVar(&copies, "copies", 0, "maximum number of partitions that a node receives, and of snapshots that it sends, at the same time")
	f.BoolVar(&reset, "reset", false, "clear the cluster-wide limits, so that each node uses its own settings")
	cmd.MarkFlagsMutuallyExclusive("reset", "bytes-per-second")
	cmd.MarkFlagsMutuallyExclusive("reset", "copies")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		var change api.Throttle
		if f.Changed("bytes-per-second") {
			n, err := cli.ParseSize[int64](rate)
			if n < 0 {
				err = errors.New("use 0 for no limit")
			}
			if err != nil {
				return session.Usage(fmt.Errorf("--bytes-per-second is %q: %w", rate, err))
			}
			change.BytesPerSecond = &n
		}
		if f.Changed("copies") {
			change.Copies = &copies
		}
		return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
			switch {
			case k.LacksStore(ctx):
				return k.throttleLibrary(ctx, a, change, reset)
			case reset:
				_, err := a.Call(ctx, http.MethodDelete, kvwire.PathThrottle, nil, nil)
				return err
			case change != api.Throttle{}:
				_, err := a.Call(ctx, http.MethodPut, kvwire.PathThrottle, change, nil)
				return err
			default:
				l, err := a.withCopies(ctx, moves{})
				if err != nil {
					return err
				}
				return cmp.Or(printThrottles(k.Stdout, l.nodes), l.incomplete())
			}
		})
	}
	return cmd
}

// throttleLibrary shows or changes the limits of an application on the library alone. They are an
// entry of the cluster's metadata.
func (k *kvctl) throttleLibrary(ctx context.Context, a *admin, change api.Throttle, reset bool) error {
	var pending moves
	if _, err := a.Call(ctx, http.MethodGet, "/moves", nil, &pending); err != nil {
		return err
	}
	current := pending.Throttle
	entry := "/metadata/" + url.PathEscape(migration.OverrideKey)
	switch {
	case current == nil:
		return errors.New("this cluster runs a library-only application that migrates its own data. Use NewDB or CopyPartitions in the application, or limit the rate in its hook. To pause rebalancing, use kvctl migration pause")
	case reset:
		_, err := a.Call(ctx, http.MethodDelete, entry, nil, nil)
		return err
	case change == api.Throttle{}:
		return printThrottles(k.Stdout, map[string]api.Migrations{"all": {Throttle: *current}})
	}
	before := cmp.Or(current.Override, &api.Throttle{})
	value, err := json.Marshal(migration.Override{
		BytesPerSecond: cmp.Or(change.BytesPerSecond, before.BytesPerSecond),
		Copies:         cmp.Or(change.Copies, before.Copies),
	})
	if err != nil {
		return err
	}
	_, err = a.Call(ctx, http.MethodPut, entry, map[string]string{"value": string(value)}, nil)
	return err
}

func printThrottles(w io.Writer, nodes map[string]api.Migrations) error {
	tw := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintln(tw, "NODE\tLIMIT\tCOPIES\tSET BY")
	for _, id := range slices.Sorted(maps.Keys(nodes)) {
		t := nodes[id].Throttle
		by := "the node"
		if t.Override != nil {
			by = "the cluster"
		}
		fmt.Fprintf(tw, "%s\t%s\t%d\t%s\n", id, bound(t.BytesPerSecond), t.Copies, by)
	}
	return tw.Flush()
}

func bound(rate int64) string {
	if rate == 0 {
		return "none"
	}
	return size(float64(rate)) + "/s"
}
