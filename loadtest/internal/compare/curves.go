package compare

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// curveCallers has the number of callers at each point of a curve.
var curveCallers = [...]int{1, 4, 16, 64, 256}

// curve is the SET latency and throughput of one store, for a growing number of callers.
type curve struct {
	name  string
	color string
	load  load
	// turns has the rounds for each entry of curveCallers.
	turns [len(curveCallers)][]timing.Result
}

// newCurves returns an empty curve for each store of the plot.
func newCurves(o Options) []*curve {
	if o.Plot == "" {
		return nil
	}
	curves := []*curve{{name: "ClusterKit", color: "#0072b2", load: load{kvstore, clusterClient, set}}}
	if o.Valkey != "" {
		curves = append(curves, &curve{name: "Valkey", color: "#d55e00", load: load{valkey, clusterClient, set}})
	}
	if o.Etcd != "" {
		curves = append(curves, &curve{name: "etcd", color: "#009e73", load: load{etcd, overGRPC, set}})
	}
	return curves
}

// measureCurves measures all points, alternating between the stores. A failed operation is an
// error, because the plot could not show it.
func (c *comparison) measureCurves(ctx context.Context) error {
	for round := range c.Rounds {
		for i, callers := range curveCallers {
			for _, cv := range c.result.curves {
				t, err := c.drive(ctx, cv.load, c.Duration/2, func(connected context.Context) ([]caller, error) {
					return connect(connected, cv.load, callers, c.servers[cv.load.system], c.keys)
				})
				name := fmt.Sprintf("%s × %d", cv.load, callers)
				if err := cmp.Or(err, t.FirstError); err != nil {
					return fmt.Errorf("%s: %w", name, err)
				}
				cv.turns[i] = append(cv.turns[i], t)
				fmt.Fprintf(c.Progress, "round %d of %d  %-40s %s\n", round+1, c.Rounds, name, describe(t))
			}
		}
	}
	return nil
}

// points returns the medians for each entry of curveCallers.
func (cv *curve) points() []turnSummary {
	var points []turnSummary
	for _, turns := range cv.turns {
		points = append(points, summarizeTurns(turns))
	}
	return points
}

// writeCurves writes the points of the plot as a table.
func (r *Result) writeCurves(b *strings.Builder) {
	table := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nplot\tcallers\tSET/s\tp50\tp99")
	for _, cv := range r.curves {
		for i, p := range cv.points() {
			fmt.Fprintf(table, "%s\t%d\t%s\t%v\t%v\n", cv.name, curveCallers[i], number(p.rate), p.p50, p.p99)
		}
	}
	_ = table.Flush() // writing to memory cannot fail
}
