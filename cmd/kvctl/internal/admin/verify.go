package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/client/clusterview"
)

// verifyTimeout limits the verification of one partition, unless --timeout is
// set. It is long because every copy is read at a limited rate.
const verifyTimeout = 24 * time.Hour

func (k *kvctl) partitionVerifyCommand() *cobra.Command {
	var all, acceptLoss bool
	cmd := &cobra.Command{
		Use:   "verify PARTITION | --all",
		Short: "Check replicas for inconsistency and disk corruption",
		Long: `Compare a partition's in-sync replicas and check their data for corruption.

The partition stays available. Verification reads each replica at the migration rate limit
(see kvctl migration throttle), so the largest replica determines how long it takes.
--timeout applies to each partition. Without it, the command waits 10 seconds for a
node or partition that is down.

Corrupted keys are repaired from the other replicas. A replica that differs from the primary
is rebuilt, provided that most replicas agree with the primary. If the primary is the one
that differs, promote a correct replica with kvctl partition move and verify again.

The primary also reads every hash, list, set, sorted set and stream, and reports any
with missing pages.

If no replica can repair a partition, --accept-data-loss makes it continue with what its
replicas can still read. Lost keys are then absent or have an earlier value, and deleted keys
may return. This cannot be undone. It needs the admin role, and all nodes must be up.

In a library-only application, the command compares the items returned by Storage.Read
and repairs each inconsistent key using its highest version. Verify again to confirm.`,
		Args: func(_ *cobra.Command, args []string) error {
			if all == (len(args) == 1) || len(args) > 1 || slices.Contains(args, "") {
				return errors.New("use one partition, like partition-5, or --all")
			}
			if all && acceptLoss {
				return errors.New("--accept-data-loss needs one partition, like partition-5, instead of --all")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			each := verifyTimeout
			if cmd.Flags().Changed("timeout") {
				each = k.Timeout
			}
			c, err := k.NewClient(each)
			if err != nil {
				return err
			}
			defer c.Close()
			if all {
				status, err := c.Status(cmd.Context())
				if err != nil {
					return err
				}
				if len(status.Partitions) == 0 {
					return errors.New("the response lists no partitions: is --endpoints the HTTP address of a node?")
				}
				for _, p := range status.Partitions {
					args = append(args, p.ID)
				}
			}
			if acceptLoss {
				if err := k.acceptDataLoss(cmd.Context(), args[0], each); err != nil {
					return err
				}
			}
			v := verifier{k: k, client: c, once: c.Verify, down: map[string]bool{}, outages: map[string]error{}}
			if k.LacksStore(cmd.Context()) {
				if v.once, err = k.libraryVerifier(cmd.Context(), each); err != nil {
					return err
				}
			}
			return v.verifyAll(cmd.Context(), k.Stdout, args)
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "verify all partitions, one at a time")
	cmd.Flags().BoolVar(&acceptLoss, "accept-data-loss", false, "first give up the corrupted data that no replica can repair")
	return cmd
}

func (k *kvctl) acceptDataLoss(ctx context.Context, id string, timeout time.Duration) error {
	if k.LacksStore(ctx) {
		return errors.New("--accept-data-loss needs the store, and this cluster runs a library-only application")
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err := k.AsAdmin(ctx, func(ctx context.Context, a *session.Admin) error {
		return a.CallSlow(ctx, http.MethodPost, kvwire.PathPartitions+url.PathEscape(id)+kvwire.AcceptDataLoss, nil)
	})
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(k.Stdout, "%s continues with the data that its replicas can read\n", id)
	return err
}

// errNodeDown ends a request that may be waiting for a node that hangs.
var errNodeDown = errors.New("a node went down")

// verifier verifies partitions, and remembers what is down so that it waits only once.
type verifier struct {
	k      *kvctl
	client *client.Client
	once   verifyFunc
	// down has the IDs of the nodes that were seen down.
	down map[string]bool
	// outages has the errors of the partitions that were still unavailable after a wait.
	outages map[string]error
}

// verify verifies one partition. It starts again when a node goes down, and fails when
// the cluster stops answering.
func (v *verifier) verify(ctx context.Context, id string) (api.Verification, error) {
	if err := v.outages[id]; err != nil {
		return api.Verification{}, err
	}
	attempt, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := v.k.Monitor(attempt, v.client, func(s *client.Status, err error) {
		if err != nil {
			if errors.Is(err, api.ErrUnavailable) {
				cancel(err)
			}
			return
		}
		for _, n := range s.Nodes {
			if !n.Alive && !v.down[n.ID] {
				v.down[n.ID] = true
				cancel(errNodeDown)
			}
		}
		if v.k.Notices.Quiet() {
			v.k.Notices.Printf("waiting for the nodes to read their replicas of %s, at the rate set by kvctl migration throttle", id)
		}
	})
	result, err := v.once(attempt, id)
	stop()
	switch cause := context.Cause(attempt); {
	case err == nil:
		return result, nil
	case errors.Is(cause, errNodeDown):
		return v.verify(ctx, id)
	default:
		return result, cmp.Or(cause, err)
	}
}

// canContinue reports whether other partitions may be verified after one has failed. It
// records which of them are unavailable too.
func (v *verifier) canContinue(ctx context.Context, id string, err error) bool {
	if ctx.Err() != nil || errors.Is(err, api.ErrNotFound) || session.Denied(err) || clusterview.NotConnected(err) {
		return false
	}
	if !errors.Is(err, api.ErrUnavailable) || v.outages[id] != nil {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, session.AdminAttempt)
	defer cancel()
	status, err := v.client.Status(ctx)
	if err != nil {
		return false
	}
	for _, p := range status.Partitions {
		v.outages[p.ID] = session.Outage(status, p)
	}
	return true
}

const verifyRow = "%-14s  %-12s  %-16s  %-13s  %10v  %-16s  %s\n"

// verifyAll verifies the partitions in turn. It continues after a bad partition
// or a failure, and returns the first error at the end.
func (v *verifier) verifyAll(ctx context.Context, w io.Writer, partitions []string) error {
	heading := sync.OnceFunc(func() {
		fmt.Fprintf(w, verifyRow, "PARTITION", "POSITION", "NODE", "STATE", "ITEMS", "DIGEST", "")
	})
	row := func(cells ...any) {
		heading()
		fmt.Fprintf(w, verifyRow, cells...)
	}
	var failures []error
	for _, id := range partitions {
		result, err := v.verify(ctx, id)
		if err != nil {
			if !v.canContinue(ctx, id, err) {
				return err
			}
			row(id, "-", "-", "not verified", "-", "-", err)
		}
		for _, copied := range result.Copies {
			row(id, orDash(result.Position), copied.Node, copied.State, copied.Items, orDash(copied.Digest), remark(copied))
		}
		printDamaged(w, result)
		if err == nil && result.DamagedCount > 0 {
			err = fmt.Errorf("%s: %w: kvctl export saves the readable parts of the listed keys; %s", id, bulk.ErrDamagedKeys, bulk.DamageAdvice)
		}
		if err == nil && !result.OK {
			err = fmt.Errorf("%s: %w", id, session.ErrUnequal)
		}
		if err != nil {
			failures = append(failures, err)
		}
	}
	if len(failures) > 1 {
		return fmt.Errorf("%w (%d partitions have failed: see the table)", failures[0], len(failures))
	}
	return cmp.Or(failures...)
}

// printDamaged prints a line for each collection that lacks pages on all copies.
func printDamaged(w io.Writer, result api.Verification) {
	for _, d := range result.Damaged {
		key := bulk.Record{Database: d.Database, Key: string(d.Name())}
		fmt.Fprintf(w, "%-14s  damaged: key %v: the %s lacks pages, and %d of its %d elements are left\n", result.Partition, key, d.Type, d.Readable, d.Length)
	}
	if more := result.DamagedCount - len(result.Damaged); more > 0 {
		fmt.Fprintf(w, "%-14s  damaged: %s whose names do not fit into the answer, or need more rights\n", result.Partition, session.CountOf(more, "key"))
	}
}

// remark returns the last column of the table: the role, the detail, and whether
// the copy is being repaired or replaced.
func remark(c api.VerifiedCopy) string {
	said := c.Detail
	if c.Primary {
		said = "primary " + said
	}
	switch {
	case c.Remade && c.State == api.CopyDamaged:
		said += " (being repaired)"
	case c.Remade:
		said += " (being replaced)"
	}
	return said
}
