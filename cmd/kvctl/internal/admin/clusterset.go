package admin

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
)

// copyRules say how many copies a partition has, and how many of them a write needs.
type copyRules struct {
	Factor    int `json:"replication_factor,omitempty"`
	MinInSync int `json:"min_in_sync,omitempty"`
	Pending   int `json:"pending_min_in_sync,omitempty"`
}

// goal returns the min-in-sync that applies when all copies are made.
func (r copyRules) goal() int { return cmp.Or(r.Pending, r.MinInSync) }

// placementState has parts of the responses to GET /cluster and GET /moves.
type placementState struct {
	Rules  copyRules `json:"config"`
	Nodes  []node    `json:"nodes"`
	Paused bool      `json:"paused"`
}

func (s *placementState) read(ctx context.Context, a *admin) error {
	for _, path := range []string{"/moves", "/cluster"} {
		if _, err := a.Call(ctx, http.MethodGet, path, nil, s); err != nil {
			return err
		}
	}
	return nil
}

// usableNodes counts the nodes that are up and not drained.
func (s *placementState) usableNodes() int {
	return len(slices.DeleteFunc(slices.Clone(s.Nodes), func(n node) bool { return !n.Alive || n.Draining }))
}

// copyChange is a change of the rules, with the state before it.
type copyChange struct {
	placementState
	// wanted has the numbers on the command line, and to has both.
	wanted, to copyRules
}

func (k *kvctl) clusterSetCommand() *cobra.Command {
	var wanted copyRules
	var yes, dryRun bool
	cmd := &cobra.Command{
		Use:   "set",
		Short: "Change the replication factor or the minimum number of in-sync replicas",
		Args: func(cmd *cobra.Command, args []string) error {
			for flag, value := range map[string]int{"replication-factor": wanted.Factor, "min-in-sync": wanted.MinInSync} {
				if cmd.Flags().Changed(flag) && value < 1 {
					return fmt.Errorf("--%s is %d: use 1 or more", flag, value)
				}
			}
			if wanted == (copyRules{}) {
				return errors.New("nothing to set: use --replication-factor N, --min-in-sync N, or both")
			}
			return session.Named()(cmd, args)
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			change := copyChange{wanted: wanted}
			if err := k.withAdmin(cmd.Context(), change.plan); err != nil {
				return err
			}
			change.describe(k.Stdout)
			if dryRun {
				return nil
			}
			if change.weakens() && !yes && !k.confirm(cmd.Context()) {
				return session.OrInterrupted(cmd.Context(), session.Usage(errors.New("nothing was changed: to accept this risk, add --yes")))
			}
			return k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
				if err := change.apply(ctx, a); err != nil {
					return err
				}
				_, err := fmt.Fprintln(k.Stdout, "Set. kvctl cluster wait --for balanced waits until all copies are in place.")
				return err
			})
		},
	}
	f := cmd.Flags()
	f.IntVar(&wanted.Factor, "replication-factor", 0, "number of replicas per partition")
	f.IntVar(&wanted.MinInSync, "min-in-sync", 0, "minimum number of in-sync replicas required to accept a write")
	f.BoolVarP(&yes, "yes", "y", false, "accept the risk of lowering a setting")
	f.BoolVar(&dryRun, "dry-run", false, "show the risks without applying the change")
	return cmd
}

// confirm asks at the terminal whether to continue. Without a terminal the answer is no.
func (k *kvctl) confirm(ctx context.Context) bool {
	if !session.IsDevice(k.Stdin) || !session.IsTerminal(k.Stdout) {
		return false
	}
	fmt.Fprint(k.Stdout, "Continue? [y/N] ")
	answer := make(chan string, 1)
	go func() { // a read from the terminal cannot be interrupted
		line, _ := bufio.NewReader(k.Stdin).ReadString('\n')
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case line := <-answer:
		return line == "y" || line == "yes"
	case <-ctx.Done():
		return false
	}
}

// plan reads the state of the cluster. It refuses what the cluster would refuse, so that
// no change is made by half.
func (c *copyChange) plan(ctx context.Context, a *admin) error {
	if err := c.read(ctx, a); err != nil {
		return err
	}
	from, wanted, to := c.Rules, c.wanted, &c.to
	to.Factor = cmp.Or(wanted.Factor, from.Factor)
	to.MinInSync = cmp.Or(wanted.MinInSync, max(from.MinInSync, min(from.Pending, to.Factor)))
	usable := c.usableNodes()
	const tooFew = "--%s %d needs as many nodes that are up and not drained, and the cluster has %d: add or start nodes first"
	switch {
	case to.MinInSync > to.Factor && wanted.MinInSync == 0:
		return session.Usage(fmt.Errorf("--replication-factor is %d, but writes require %d in-sync replicas: add --min-in-sync %[1]d", to.Factor, to.MinInSync))
	case to.MinInSync > to.Factor:
		return session.Usage(fmt.Errorf("--min-in-sync is %d, but the replication factor is %d: use at most %[2]d, or raise --replication-factor", to.MinInSync, to.Factor))
	case to.Factor > max(from.Factor, usable):
		return fmt.Errorf(tooFew, "replication-factor", to.Factor, usable)
	case to.MinInSync > max(from.goal(), usable):
		return fmt.Errorf(tooFew, "min-in-sync", to.MinInSync, usable)
	default:
		return nil
	}
}

// weakens reports whether the change makes a loss of data more likely.
func (c *copyChange) weakens() bool {
	return c.to.Factor < c.Rules.Factor || c.to.MinInSync < c.Rules.goal()
}

// describe says what changes and what that risks.
func (c *copyChange) describe(w io.Writer) {
	from, to := c.Rules, c.to
	fmt.Fprintf(w, "Replication factor: %d -> %d\nMin in sync: %d -> %d\n", from.Factor, to.Factor, from.MinInSync, to.MinInSync)
	for _, line := range []struct {
		applies bool
		text    string
	}{
		{to.Factor > from.Factor, fmt.Sprintf("Risk: the data takes %.2g times the disk space, and requests can be slower while it is copied.", float64(to.Factor)/float64(from.Factor))},
		{to.Factor < from.Factor && to.Factor > 1, fmt.Sprintf("Risk: the other copies are deleted. Losing %d disks then loses the partitions that they share.", to.Factor)},
		{to.Factor == 1, "Risk: only one copy is kept. A lost disk loses its partitions for good, and they are unavailable while their node is down."},
		{to.Factor > 1 && to.MinInSync == 1, "Risk: while replicas are down, a write is acknowledged on one disk alone, and is lost with that disk."},
		{to.MinInSync > 1 && to.MinInSync < from.goal(), fmt.Sprintf("Risk: while replicas are down, a write is acknowledged on only %d disks, and is lost with them.", to.MinInSync)},
		{to.Factor > 1 && to.MinInSync == to.Factor, "Risk: a partition accepts no writes, and may answer no reads, while any one of its copies is down. That includes restarts and upgrades."},
		{to.MinInSync > 1 && to.MinInSync < to.Factor, fmt.Sprintf("Risk: a partition accepts no writes while %d of its %d copies are down.", to.Factor-to.MinInSync+1, to.Factor)},
		{to.MinInSync > from.MinInSync, pendingNote(to.MinInSync)},
		{to.MinInSync < from.Pending, fmt.Sprintf("The pending rise of min in sync to %d is cancelled.", from.Pending)},
		{c.Paused && to.Factor != from.Factor, "Moves are paused: no copy is made or deleted until kvctl migration resume."},
	} {
		if line.applies {
			fmt.Fprintln(w, line.text)
		}
	}
}

// apply sets both numbers, in the order that keeps min-in-sync within the factor. It also
// sends a number that seems unchanged, because the node's map may have been old.
func (c *copyChange) apply(ctx context.Context, a *admin) error {
	type request struct {
		name string
		body copyRules
	}
	var requests []request
	if c.wanted.Factor > 0 {
		requests = append(requests, request{"replication-factor", copyRules{Factor: c.to.Factor}})
	}
	if c.wanted.MinInSync > 0 {
		requests = append(requests, request{"min-in-sync", copyRules{MinInSync: c.to.MinInSync}})
	}
	if c.to.Factor < c.Rules.Factor {
		slices.Reverse(requests)
	}
	for i, r := range requests {
		if _, err := a.Call(ctx, http.MethodPut, "/cluster/"+r.name, r.body, nil); err != nil {
			if i > 0 {
				err = fmt.Errorf("--%s is set; rerun the command for --%s: %w", requests[0].name, r.name, err)
			}
			return err
		}
	}
	return nil
}
