package admin

import (
	"bytes"
	"context"
	"fmt"
	"io"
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

// showScreen returns a function that draws the list in place of the previous one.
func showScreen(w io.Writer) func(*migrations) error {
	const home, clearLine, clearRest = "\x1b[H", "\x1b[K\n", "\x1b[J"
	fmt.Fprint(w, "\x1b[2J")
	return func(l *migrations) error {
		var b bytes.Buffer
		fmt.Fprintf(&b, "%s, map %d%s\n\n", time.Now().Format(time.TimeOnly), l.Version, l.summary())
		if err := l.print(&b); err != nil {
			return err
		}
		if err := l.incomplete(); err != nil {
			fmt.Fprintln(&b, err)
		}
		screen := bytes.ReplaceAll(session.Escape(b.Bytes()), []byte("\n"), []byte(clearLine))
		_, err := fmt.Fprintf(w, "%s%s%s", home, screen, clearRest)
		return err
	}
}

// showLines returns a function that writes a line for each copy that has changed.
func showLines(w io.Writer) func(*migrations) error {
	shown := map[string]string{}
	return func(l *migrations) error {
		rows, waiting := l.rows(), 0
		next := map[string]string{}
		var lines []string
		for _, r := range rows {
			if r.why() != "" {
				waiting++
			}
			ofApplication := l.libraryOnly && r.Kind == "copy"
			if r.copying == nil && !ofApplication {
				continue
			}
			name := r.Partition + " " + r.Node
			line := fmt.Sprintf("%s: %s <- %s", r.Partition, r.Node, orDash(r.From))
			if r.copying != nil {
				line += fmt.Sprintf(": %s, %s, %s, ETA %s", r.phase(), r.progress(), r.rate(), r.eta())
			}
			if why := r.why(); why != "" {
				line += ", waiting because " + why
			}
			if next[name] = line; shown[name] != line {
				lines = append(lines, line)
			}
		}
		paused := ""
		if l.Paused {
			paused = ", paused"
		}
		total := fmt.Sprintf("map %d: %d moves pending, %d of them waiting%s%s", l.Version, len(rows), waiting, paused, l.summary())
		if next[""] = total; shown[""] != total {
			lines = append([]string{total}, lines...)
		}
		shown = next
		for _, line := range lines {
			if _, err := fmt.Fprintln(w, line); err != nil {
				return err
			}
		}
		return nil
	}
}
