package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// moves is the answer to GET /moves.
type moves struct {
	Version uint64 `json:"version"`
	Paused  bool   `json:"paused"`
	Moves   []move `json:"moves"`
	// Rebalance is nil if no copy is pending, or if the cluster cannot report on them.
	Rebalance *api.Rebalance `json:"rebalance,omitempty"`
	// Copies and Throttle come from an application on the library alone. Throttle is nil unless the
	// library makes its copies.
	Copies   []api.Migration    `json:"copies,omitempty"`
	Throttle *api.ThrottleState `json:"throttle,omitempty"`
}

type move struct {
	Partition string `json:"partition"`
	Index     int    `json:"index"`
	Kind      string `json:"kind"`
	Node      string `json:"node"`
	From      string `json:"from"`
	Waiting   string `json:"waiting"`
}

// migrations are the pending moves, and the state of the copies on each node.
type migrations struct {
	moves
	nodes map[string]api.Migrations
	// silent has the error of each node that did not answer.
	silent map[string]error
	// libraryOnly is true for an application on the library alone. It may not report on every copy.
	libraryOnly bool
}

// migrations requests the moves from any node, and the copies from every node.
func (a *admin) migrations(ctx context.Context) (*migrations, error) {
	var m moves
	if _, err := a.Call(ctx, http.MethodGet, "/moves", nil, &m); err != nil {
		return nil, err
	}
	if a.LibraryOnly() {
		return ofLibrary(m), nil
	}
	if len(m.Moves) > 0 {
		m.Rebalance = a.storeRebalance(ctx)
	}
	return a.withCopies(ctx, m)
}

// ofLibrary sorts the copies by their nodes. The node that answered has already asked them.
func ofLibrary(m moves) *migrations {
	l := &migrations{moves: m, nodes: map[string]api.Migrations{}, libraryOnly: true}
	for _, c := range m.Copies {
		of := l.nodes[c.Node]
		of.Migrations = append(of.Migrations, c)
		l.nodes[c.Node] = of
	}
	return l
}

func (a *admin) withCopies(ctx context.Context, m moves) (*migrations, error) {
	l := &migrations{moves: m, nodes: map[string]api.Migrations{}, silent: map[string]error{}}
	var known struct {
		Nodes []node `json:"nodes"`
	}
	if _, err := a.Call(ctx, http.MethodGet, "/nodes", nil, &known); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, session.AdminAttempt)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, n := range known.Nodes {
		if !n.Alive {
			continue
		}
		wg.Go(func() {
			of, err := a.copiesOn(ctx, n)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				l.silent[n.ID] = err
			} else {
				l.nodes[n.ID] = of
			}
		})
	}
	wg.Wait()
	return l, nil
}

// copiesOn asks the current endpoint for the copies on a node. If that fails, it asks the others
// at once, because only one link may be cut.
func (a *admin) copiesOn(ctx context.Context, n node) (api.Migrations, error) {
	current := a.Endpoint()
	of, failure := a.copiesThrough(ctx, current, n)
	if failure == nil {
		return of, nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var first sync.Once
	var asking sync.WaitGroup
	for _, addr := range a.Endpoints() {
		if addr == current {
			continue
		}
		asking.Go(func() {
			if answer, err := a.copiesThrough(ctx, addr, n); err == nil {
				first.Do(func() { of, failure = answer, nil })
				cancel()
			}
		})
	}
	asking.Wait()
	return of, failure
}

func (a *admin) copiesThrough(ctx context.Context, endpoint string, n node) (api.Migrations, error) {
	var of api.Migrations
	_, err := a.Ask(ctx, endpoint, http.MethodGet, kvwire.PathMigrations+"?"+url.Values{kvwire.QueryNode: {n.ID}}.Encode(), nil, &of)
	return of, err
}

// incomplete returns an error that names the nodes that did not answer, or nil.
func (l *migrations) incomplete() error {
	var errs []error
	for _, id := range slices.Sorted(maps.Keys(l.silent)) {
		errs = append(errs, api.Errorf(api.CodeUnavailable, "cannot show the migrations on %s: %v", id, l.silent[id]))
	}
	return errors.Join(errs...)
}

// row is one line of the list.
type row struct {
	move
	copying *api.Migration
}

// rows returns the moves in order, followed by copies that belong to no move.
// Such a copy is made, for example, when a node returns after an outage.
func (l *migrations) rows() []row {
	type place struct{ partition, node string }
	open := map[place]*api.Migration{}
	for _, of := range l.nodes {
		for i := range of.Migrations {
			m := &of.Migrations[i]
			open[place{m.Partition, m.Node}] = m
		}
	}
	var all []row
	for _, m := range l.Moves {
		r := row{move: m}
		if m.Kind == "copy" {
			r.copying = open[place{m.Partition, m.Node}]
			delete(open, place{m.Partition, m.Node})
		}
		all = append(all, r)
	}
	rest := make([]row, 0, len(open))
	for _, m := range open {
		rest = append(rest, row{move: move{Partition: m.Partition, Kind: "return", Node: m.Node, From: m.Source}, copying: m})
	}
	slices.SortFunc(rest, func(a, b row) int {
		return cmp.Or(cmp.Compare(len(a.Partition), len(b.Partition)), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Node, b.Node))
	})
	return append(all, rest...)
}

// why returns the reason for waiting. The node that receives the copy knows it
// best.
func (r row) why() string {
	if r.copying != nil && r.copying.Waiting != "" {
		return r.copying.Waiting
	}
	return r.Waiting
}

// awaitsTurn reports whether a copy waits only because others use the slots.
func (r row) awaitsTurn() bool {
	return strings.HasPrefix(r.why(), migration.AtLimit) || strings.HasSuffix(r.why(), migration.SourceBusy)
}

// phase, progress, amount, rate and eta return "-" if there is no value.
func (r row) phase() string {
	if r.copying == nil {
		return "-"
	}
	if r.copying.Phase == string(migration.InHook) {
		return fmt.Sprintf("%s for %s", r.copying.Phase, time.Duration(r.copying.Seconds)*time.Second)
	}
	return r.copying.Phase
}

func (r row) progress() string {
	if c := r.copying; c != nil && c.Total > 0 {
		return bar(float64(c.Bytes)/float64(c.Total)) + " " + r.amount()
	}
	return r.amount()
}

func (r row) amount() string {
	switch c := r.copying; {
	case c == nil:
		return "-"
	case c.Total > 0:
		return size(float64(c.Bytes)) + "/" + size(float64(c.Total))
	case c.Bytes > 0 && c.Behind == 0:
		return size(float64(c.Bytes))
	case c.Behind > 0:
		return fmt.Sprintf("%d entries behind", c.Behind)
	default:
		return "-"
	}
}

func (r row) rate() string {
	if r.copying == nil || r.copying.Rate < 1 {
		return "-"
	}
	return size(r.copying.Rate) + "/s"
}

func (r row) eta() string {
	if r.copying == nil || r.copying.ETA == 0 {
		return "-"
	}
	return timeLeft(r.copying.ETA)
}

func (l *migrations) print(w io.Writer) error {
	if l.Paused {
		fmt.Fprintln(w, "Moves are paused.")
	}
	rows := l.rows()
	if len(rows) == 0 {
		_, err := fmt.Fprintln(w, "No moves are pending.")
		return err
	}
	tw := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintln(tw, "PARTITION\tMOVE\tNODE\tFROM\tPHASE\tPROGRESS\tRATE\tETA\tWAITING BECAUSE")
	for _, r := range rows {
		fmt.Fprintf(tw, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n",
			r.Partition, r.Kind, r.Node, orDash(r.From), r.phase(), r.progress(), r.rate(), r.eta(), orDash(session.Cell(w, r.why())))
	}
	return tw.Flush()
}
