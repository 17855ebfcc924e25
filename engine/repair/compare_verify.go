package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/skshohagmiah/clusterkit/engine/internal/copies"
	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// Verification is the result of [Comparer.Verify].
type Verification struct {
	// Position is the last entry that the comparison covers.
	Position partition.Position
	// OK is true if all copies are intact and equal.
	OK     bool
	Copies []VerifiedCopy
}

// VerifiedCopy is the result for one copy.
type VerifiedCopy struct {
	Node    string
	Primary bool
	State   CopyState
	// Sum is the sum of the data at the position. Bytes were read from the disk.
	Sum   copies.Sum
	Bytes uint64
	// Replaced is true if the copy is being repaired or replaced from the others.
	Replaced bool
	Detail   string
}

// CopyState is the state of a copy.
type CopyState int

const (
	// CopyOK: the data on the disk are intact and equal to the primary's.
	CopyOK CopyState = iota
	// CopyDiffers: the data on the disk are intact, but differ from the primary's.
	CopyDiffers
	// CopyDamaged: the data on the disk are damaged.
	CopyDamaged
	// CopyNotReachable: the copy could not be checked.
	CopyNotReachable
)

// Verify compares the in-sync copies of a partition that this node leads, while
// clients write to it. Each copy reports its digest after the same log entry. It
// then reads all its data from the disk, at a limited rate, and checks them
// against the digest in its checkpoint. So each node proves that its digest
// matches its data, and the comparison proves that the nodes have the same data.
//
// A damaged copy is repaired. A copy that differs from the primary's is
// replaced only if most in-sync copies agree with the primary. If the primary
// differs from the rest, Verify only reports that, and an operator must decide.
// Clients have already read the primary's data, and the other copies may share
// a common faulty source. If the other copies are right, the operator moves the
// primary to one of them and verifies again.
//
// The error is [partition.ErrNotServing] if this node does not lead the partition now.
func (c *Comparer) Verify(ctx context.Context, r ComparedReplica) (Verification, error) {
	var at uint64
	var view partition.View
	var err error
	r.Do(func(sm *partition.Replica) {
		view = sm.View()
		at, err = sm.Mark()
	})
	if err != nil {
		return Verification{}, partition.ErrNotServing
	}
	seen := make([]sighting, len(view.InSync))
	var wg sync.WaitGroup
	for i, m := range view.InSync {
		wg.Go(func() { seen[i] = c.look(ctx, r, m, at) })
	}
	wg.Wait()
	own := slices.IndexFunc(seen, func(s sighting) bool { return s.member == view.Primary })
	if own < 0 {
		return Verification{}, partition.ErrNotServing
	}
	if seen[own].err != nil {
		return Verification{}, fmt.Errorf("the primary could not read its data after entry %d: %w", at, seen[own].err)
	}
	v := Verification{Position: partition.Position{Epoch: seen[own].answer.Epoch, LSN: at}}
	v.Copies, v.OK = judge(seen, own)
	for i := range v.Copies {
		if v.Copies[i].Replaced && v.Copies[i].State == CopyDiffers {
			c.replace(ctx, r.ID(), seen[i], &v.Copies[i])
		}
	}
	return v, nil
}

// sighting is the result of checking one copy.
type sighting struct {
	member partition.Member
	answer digestAnswer
	err    error
}

func (s *sighting) sum() copies.Sum {
	return copies.Sum{Count: s.answer.Count, Digest: s.answer.Digest}
}

// judge returns the verdict on each copy, and whether all copies are sound and
// equal. primary is the index of the primary's copy in seen.
func judge(seen []sighting, primary int) (verdicts []VerifiedCopy, ok bool) {
	sound := func(s sighting) bool { return s.err == nil && s.answer.Damage == "" }
	agreeing := 0
	for _, s := range seen {
		if sound(s) && sound(seen[primary]) && s.sum() == seen[primary].sum() {
			agreeing++
		}
	}
	ok = true
	for i, s := range seen {
		c := VerifiedCopy{Node: s.member.Node, Primary: i == primary, Sum: s.sum(), Bytes: s.answer.Scanned}
		switch {
		case s.err != nil:
			c.State = CopyNotReachable
			c.Detail = s.err.Error()
		case s.answer.Damage != "":
			c.State = CopyDamaged
			c.Detail = s.answer.Damage
			c.Replaced = len(seen) > 1 && !s.answer.LostValues
		case sound(seen[primary]) && s.sum() != seen[primary].sum():
			c.State = CopyDiffers
			c.Replaced = 2*agreeing > len(seen)
			if !c.Replaced {
				c.Detail = "it is not certain which copy is right: an operator decides by moving the primary"
			}
		}
		ok = ok && c.State == CopyOK
		verdicts = append(verdicts, c)
	}
	return verdicts, ok
}

// look asks a copy for its digest and for a check of its data on the disk.
func (c *Comparer) look(ctx context.Context, r ComparedReplica, m partition.Member, at uint64) sighting {
	s := sighting{member: m}
	q := digestRequest{Partition: r.ID(), Member: m, At: at, Scan: true}
	if m.Node == c.opts.Self.Node && m.Store == c.opts.Self.Store {
		s.answer, s.err = c.digest(ctx, r, q)
	} else {
		s.answer, s.err = ask(ctx, c, m.Node, &digestCall, q)
	}
	return s
}

// replace tells a node to replace its copy, because the primary and most copies
// disagree with it.
func (c *Comparer) replace(ctx context.Context, part uint32, s sighting, verdict *VerifiedCopy) {
	why := fmt.Sprintf("it has %d items with digest %x where the primary and most copies agree on others", s.answer.Count, s.answer.Digest)
	c.opts.Logger.Error("a copy differs from the primary and is replaced", "partition", part, "peer", s.member.Node, "why", why)
	about := refutation{Partition: part, Member: s.member, Generation: s.answer.Generation, InSync: true, Why: why}
	if _, err := ask(ctx, c, s.member.Node, &refuteCall, about); err != nil {
		verdict.Replaced = false
		verdict.Detail = fmt.Sprintf("its node cannot be told to replace it: %v", err)
	}
}

// digest answers a question about a copy on this node.
func (c *Comparer) digest(ctx context.Context, r ComparedReplica, q digestRequest) (digestAnswer, error) {
	health := c.opts.Node.Health(r.ID())
	if err := c.opts.Storage.Damaged(r.ID()); err != nil && q.Scan {
		return digestAnswer{Damage: err.Error(), LostValues: health == LostValues}, nil
	} else if err != nil && health != LostValues {
		return digestAnswer{}, err
	}
	checkpoint, err := c.awaitDigest(ctx, r, q.At)
	if err != nil {
		return digestAnswer{}, err
	}
	a := digestAnswer{Generation: checkpoint.Generation, Epoch: checkpoint.Epoch, Count: checkpoint.Sum.Count, Digest: checkpoint.Sum.Digest}
	if !q.Scan || checkpoint.Position == (partition.Position{}) {
		return a, nil
	}
	a.Scanned, err = c.opts.Storage.Verify(ctx, r.ID())
	if errors.Is(err, copies.ErrCorrupt) {
		a.Damage = err.Error()
		return a, nil
	}
	return a, err
}

// awaitDigest returns the digest of a replica after an entry. It waits as long as the replica comes
// closer to that entry.
func (c *Comparer) awaitDigest(ctx context.Context, r ComparedReplica, lsn uint64) (copies.Checkpoint, error) {
	for {
		before := c.progressTo(r, lsn)
		timeout := compareTimeout
		if before.committed == lsn {
			timeout = compareStallTimeout
		}
		wait, cancel := context.WithTimeout(ctx, timeout)
		checkpoint, err := r.DigestAt(wait, lsn)
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil || c.progressTo(r, lsn) == before {
			return checkpoint, err
		}
	}
}

// progress has the LSNs through which a replica has committed and stored its entries.
type progress struct{ committed, stored uint64 }

// progressTo returns the progress of a replica, without the entries after lsn.
func (c *Comparer) progressTo(r ComparedReplica, lsn uint64) progress {
	var committed uint64
	r.Do(func(sm *partition.Replica) { committed = sm.Commit() })
	stored, _ := c.opts.Storage.Checkpoint(r.ID())
	return progress{committed: min(committed, lsn), stored: min(stored.LSN, lsn)}
}
