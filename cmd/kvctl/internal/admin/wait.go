package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/majority"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/client/clusterview"
)

// lookEvery is the interval at which a waiting command checks the cluster.
const lookEvery = 200 * time.Millisecond

// balancedLooks is the number of consecutive checks that must find the cluster
// balanced. One check is not enough: after a change of a node, such as its
// weight, the planner can take half a second to plan the moves.
const balancedLooks = 4

func (k *kvctl) waitCommand() *cobra.Command {
	var name string
	var nodes int
	cmd := &cobra.Command{
		Use:   "wait",
		Short: "Wait until the cluster is healthy or balanced (exit code 5 on timeout)",
		Args: func(cmd *cobra.Command, args []string) error {
			if name != "healthy" && name != "balanced" {
				return fmt.Errorf("--for is %q: use healthy or balanced", name)
			}
			if nodes < 0 {
				return fmt.Errorf("--nodes is %d: use 1 or more", nodes)
			}
			return session.Named()(cmd, args)
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			start := time.Now()
			report := func(err error) error {
				if errors.Is(err, session.ErrUnhealthy) && time.Since(start) >= session.NoticeDelay {
					k.Notices.Printf("still waiting, for up to %v, because %v", k.Timeout, err)
				}
				return err
			}
			err := k.withAdmin(cmd.Context(), func(ctx context.Context, a *admin) error {
				if nodes > 0 {
					if err := waitUntil(ctx, 1, func() error { return report(a.joined(ctx, nodes)) }); err != nil {
						return err
					}
				}
				if name == "balanced" {
					return waitUntil(ctx, balancedLooks, func() error { return report(a.balanced(ctx, time.Since(start))) })
				}
				c, err := k.NewClient(k.Timeout)
				if err != nil {
					return err
				}
				defer c.Close()
				return waitUntil(ctx, 1, func() error { return report(a.healthy(ctx, c)) })
			})
			return explainInterrupt(cmd.Context(), err)
		},
	}
	cmd.Flags().StringVar(&name, "for", "healthy", "state to wait for: healthy or balanced; use balanced before stopping a drained node")
	cmd.Flags().IntVar(&nodes, "nodes", 0, "minimum number of nodes that must have joined")
	return cmd
}

// explainInterrupt replaces the error of a command that only observes the cluster, if a signal has ended it.
func explainInterrupt(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return errors.New("interrupted: any rebalancing continues in the cluster; see kvctl migration ls")
	}
	return err
}

// joined returns ErrUnhealthy until the cluster has that many nodes. If they are enough to
// survive the loss of one, they must also vote in Raft. Draining nodes need no vote.
func (a *admin) joined(ctx context.Context, nodes int) error {
	cluster, err := a.votes(ctx)
	if err != nil {
		return err
	}
	voters := len(cluster.Voters)
	staying := 0
	for _, n := range cluster.Nodes {
		if !n.Draining {
			staying++
		}
	}
	switch {
	case len(cluster.Nodes) < nodes:
		return pendingf("the cluster is not ready: %d of %d nodes have joined", len(cluster.Nodes), nodes)
	case min(nodes, staying) >= majority.SafeVoters && voters < majority.SafeVoters:
		return pendingf("the cluster is not ready: only %d of the nodes are Raft voters so far", voters)
	default:
		return nil
	}
}

// healthy returns the same error as [kvctl.statusCommand]. Without one, it returns ErrUnhealthy until
// each node holds its lease: a node without a lease may serve its partitions, but is not ready.
// Scripts stop a node next, so Raft must also have a vote to spare.
func (a *admin) healthy(ctx context.Context, c *client.Client) error {
	status, err := c.Status(ctx)
	if err != nil {
		return err
	}
	if err := diagnose(status); err != nil {
		return err
	}
	survey, err := a.survey(ctx)
	if err != nil {
		return err
	}
	if survey.Unready != "" {
		return fmt.Errorf("%w: %s", session.ErrUnhealthy, survey.Unready)
	}
	votes, err := a.votes(ctx)
	if err != nil {
		return err
	}
	return notReadyIf(votes.WhyNoSpareVote())
}

// balanced returns ErrUnhealthy while copies, primaries or votes still have to move, and while one
// more stop would cost the Raft majority.
func (a *admin) balanced(ctx context.Context, waited time.Duration) error {
	var stats struct {
		Partitions int `json:"partitions"`
		Moving     int `json:"moving"`
	}
	if _, err := a.Call(ctx, http.MethodGet, "/partitions/stats", nil, &stats); err != nil {
		return err
	}
	if stats.Moving > 0 {
		err := pendingf("the cluster is not balanced yet: %d of %d partitions still have to move", stats.Moving, stats.Partitions)
		if waited < session.NoticeDelay {
			return err
		}
		return a.nameObstacle(ctx, err)
	}
	survey, err := a.survey(ctx)
	if err != nil {
		return err
	}
	if survey.Unready != "" {
		return fmt.Errorf("%w: %s", session.ErrUnhealthy, survey.Unready)
	}
	return notReadyIf(survey.Unsettled)
}

// nameObstacle adds what holds up the moves to the reason for a wait, if anything is known.
func (a *admin) nameObstacle(ctx context.Context, reason error) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // the response waits for a node that hangs
	defer cancel()
	states := a.states(ctx)
	for _, n := range states.Nodes {
		switch {
		case n.Degraded != "":
			return fmt.Errorf("%w, and %s is degraded (%s)", reason, n.Node, n.Degraded)
		case !n.Answers:
			return fmt.Errorf("%w, and %s does not respond", reason, n.Node)
		}
	}
	if stuck := stuckMigrations(states.Warnings); stuck != "" {
		return fmt.Errorf("%w, and %s: see kvctl status", reason, stuck)
	}
	return reason
}

// surveyReasons are the reasons to wait that the map does not show.
type surveyReasons struct {
	// Unready names a node that counts as up, but is silent or holds no lease.
	Unready string `json:"unready"`
	// Unsettled is that, a pause that holds back a plan, or a vote that Raft cannot spare.
	Unsettled string `json:"unsettled"`
}

// survey has one node ask all others. It returns ErrUnhealthy if the map of that node may be outdated.
func (a *admin) survey(ctx context.Context) (surveyReasons, error) {
	var health struct {
		HoldsLease bool          `json:"holds_lease"`
		Survey     surveyReasons `json:"survey"`
	}
	if _, err := a.Call(ctx, http.MethodGet, kvwire.PathSurvey, nil, &health); err != nil {
		return surveyReasons{}, err
	}
	asked := a.Endpoint()
	if !health.HoldsLease {
		a.NextEndpoint() // another endpoint may be in touch with the cluster
		return surveyReasons{}, fmt.Errorf("%w: the node at %s holds no lease, so its cluster map may be stale", session.ErrUnhealthy, asked)
	}
	return health.Survey, nil
}

// notReadyIf returns a [pending] error with the reason, or nil if the reason is "".
func notReadyIf(reason string) error {
	if reason == "" {
		return nil
	}
	return pending("the cluster is not ready: " + reason)
}

// waitUntil calls look until it has returned nil the given number of times in a
// row. If the context ends first, waitUntil returns the last error. It does not wait
// for a token to become valid.
func waitUntil(ctx context.Context, times int, look func() error) error {
	var wrong error
	for found := 0; ; {
		err := look()
		switch {
		case session.Denied(err), clusterview.IsFinal(err):
			return err
		case err != nil && (ctx.Err() == nil || wrong == nil):
			found, wrong = 0, err
		case err == nil:
			if found++; found == times {
				return nil
			}
		}
		if sleep.For(ctx, lookEvery) != nil {
			if wrong == nil {
				wrong = errors.New("timed out before the cluster could be checked")
			}
			if !errors.Is(wrong, session.ErrUnhealthy) {
				return fmt.Errorf("%w: %w", session.ErrUnhealthy, wrong)
			}
			return wrong
		}
	}
}
