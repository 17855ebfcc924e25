package admin

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// watchEvery is the interval at which the display is updated.
const watchEvery = time.Second

func (k *kvctl) migrationWatchCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "watch",
		Short: "Show rebalancing progress until all moves have finished",
		Args:  session.Named(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return k.asAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
				show := showLines(k.Stdout)
				if session.IsTerminal(k.Stdout) {
					show = showScreen(session.Unprotected(k.Stdout))
				} else {
					defer k.Notices.During(ctx, "waiting for pending moves to finish; see kvctl migration ls for details")()
				}
				last, err := a.watchMigrations(ctx, show)
				if err == nil && last.Paused {
					k.Environment().Warn("rebalancing is paused, so more moves may follow after kvctl migration resume")
				}
				return explainInterrupt(ctx, err)
			})
		},
	}
}

// watchMigrations shows the moves periodically until none is pending, and returns the last list. It checks
// at least twice, because the leader may not yet have planned the moves of the preceding command.
func (a *admin) watchMigrations(ctx context.Context, show func(*migrations) error) (*migrations, error) {
	lastMove := time.Now()
	for checks := 1; ; checks++ {
		l, err := a.migrations(ctx)
		if err != nil {
			return nil, err
		}
		if err := show(l); err != nil {
			return nil, err
		}
		switch err := l.incomplete(); {
		case len(l.rows()) > 0:
			lastMove = time.Now()
		case err == nil && checks > 1:
			return l, nil
		case err != nil && !a.ShouldRetry(client.Retry{Stalled: time.Since(lastMove), Cause: err}):
			return nil, err // a node that does not answer may still be copying
		}
		if err := sleep.For(ctx, watchEvery); err != nil {
			return nil, err
		}
	}
}

// headline returns the progress of the rebalance if the cluster reports it, and otherwise counts the moves.
func (l *migrations) headline() string {
	if l.Rebalance != nil {
		return progressLine(l.Rebalance)
	}
	rows := l.rows()
	waiting := slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return r.why() == "" })
	line := fmt.Sprintf("map %d: %d moves pending, %d of them waiting%s", l.Version, len(rows), len(waiting), mark(l.Paused, ", paused", ""))
	if len(waiting) > 0 && len(waiting) == len(rows) {
		line += ", the first because " + waiting[0].why()
	}
	return line
}

// screenRows is the number of copies that fit on a screen of 24 lines, if each wraps once.
const screenRows = 8

// showScreen returns a function that draws the progress in place of the previous one.
func showScreen(w io.Writer) func(*migrations) error {
	const home, clearLine, clearRest = "\x1b[H", "\x1b[K\n", "\x1b[J"
	fmt.Fprint(w, "\x1b[2J")
	return func(l *migrations) error {
		rows := l.rows()
		active := slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return r.copying == nil || r.awaitsTurn() })
		active = active[:min(len(active), screenRows)]
		var b bytes.Buffer
		fmt.Fprintf(&b, "%s\n\n", strings.Replace(l.headline(), ", ", "\n", 1))
		for _, r := range active {
			fmt.Fprintln(&b, r.line())
		}
		if more := len(rows) - len(active); more > 0 {
			fmt.Fprintf(&b, "kvctl migration ls lists %s\n", session.CountOf(more, "other move"))
		}
		if err := l.incomplete(); err != nil {
			fmt.Fprintln(&b, err)
		}
		screen := bytes.ReplaceAll(session.Escape(b.Bytes()), []byte("\n"), []byte(clearLine))
		_, err := fmt.Fprintf(w, "%s%s%s", home, screen, clearRest)
		return err
	}
}

// showLines returns a function that writes the lines that have changed.
func showLines(w io.Writer) func(*migrations) error {
	var shown []string
	return func(l *migrations) error {
		lines := []string{l.headline()}
		for _, r := range l.rows() {
			if l.deservesLine(r) {
				lines = append(lines, r.line())
			}
		}
		for _, line := range lines {
			if slices.Contains(shown, line) {
				continue
			}
			if _, err := fmt.Fprintln(w, line); err != nil {
				return err
			}
		}
		shown = lines
		return nil
	}
}

// deservesLine reports whether a row has a copy that the headline does not cover: it is held up, or there is no bar.
func (l *migrations) deservesLine(r row) bool {
	if l.Rebalance != nil {
		return r.copying != nil && r.why() != "" && !r.awaitsTurn()
	}
	return r.copying != nil || l.libraryOnly && r.Kind == "copy"
}

// line describes a copy, as far as its state is known.
func (r row) line() string {
	parts := slices.DeleteFunc([]string{r.phase(), r.amount()}, func(cell string) bool { return cell == "-" })
	if why := r.why(); why != "" {
		parts = append(parts, "waiting because "+why)
	}
	line := fmt.Sprintf("%s: %s <- %s", r.Partition, r.Node, orDash(r.From))
	if len(parts) > 0 {
		line += ": " + strings.Join(parts, ", ")
	}
	return line
}
