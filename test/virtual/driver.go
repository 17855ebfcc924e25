package virtual

import (
	"context"
	"fmt"
	"math/rand/v2"
	"syscall"
	"time"

	"github.com/skshohagmiah/clusterkit/test/faults/cable"
	"github.com/skshohagmiah/clusterkit/test/faults/nemesis"
)

// driver carries out the faults of package nemesis on virtual time. Its methods return no errors,
// because the cluster and the episode fail the test themselves.
type driver struct{ e *episode }

// Nodes includes retired nodes, so that a network fault still holds if one of them joins again.
func (d driver) Nodes() []string { return d.e.cluster.IDs() }

func (d driver) Running(id string) bool { return d.e.cluster.Node(id) != nil }

func (d driver) Kill(_ context.Context, ids ...string) error { return each(ids, d.e.kill) }

func (d driver) Start(_ context.Context, ids ...string) error { return each(ids, d.e.restart) }

func (d driver) Pause(ids ...string) error { return each(ids, d.e.cluster.Pause) }

func (d driver) Resume(ids ...string) error { return each(ids, d.e.cluster.Resume) }

func each(ids []string, do func(id string)) error {
	for _, id := range ids {
		do(id)
	}
	return nil
}

func (d driver) CutPower(_ context.Context, ids ...string) error {
	d.e.powerOff(ids...)
	return nil
}

func (d driver) StartDamaged(_ context.Context, id string) (refused bool, err error) {
	return d.e.cluster.TryRestart(id) != nil, nil
}

func (d driver) Jump(id string, by time.Duration) error {
	d.e.cluster.Clock(id).ShiftTimeOfDay(by)
	return nil
}

// Shape cuts or delays links. This network has no packets that it could lose or reorder.
func (d driver) Shape(s cable.Shape, links ...nemesis.Link) error {
	for _, l := range links {
		if s.Cut {
			d.e.cluster.CutOneWay(l.From, l.To)
		} else {
			d.e.cluster.SetDelay(l.From, l.To, s.Delay)
		}
	}
	return nil
}

func (d driver) ClosePorts(id string) error {
	d.e.cluster.ClosePorts(id)
	return nil
}

func (d driver) Mend() int64 {
	d.e.restoreLinks()
	return nemesis.Uncounted
}

func (d driver) Fill(id string, but int64) error {
	d.e.logs.damaged.Store(true)
	d.e.cluster.Disk(id).SetFree(uint64(max(but, 1<<20))) // 0 would be plenty
	return nil
}

func (d driver) Free(id string) error {
	d.e.cluster.Disk(id).SetFree(0)
	return nil
}

func (d driver) Break(_ context.Context, id string) error {
	d.e.logs.damaged.Store(true)
	d.e.cluster.Disk(id).Fail(syscall.EIO)
	return nil
}

func (d driver) Repair(_ context.Context, id string) error {
	d.e.kill(id)
	d.e.cluster.Disk(id).Fail(nil)
	return nil
}

func (d driver) Delay(id string, by time.Duration) (calls int64, err error) {
	d.e.cluster.Disk(id).SetDelay(max(by, d.e.shape.diskDelay))
	return nemesis.Uncounted, nil
}

func (d driver) Wipe(id string) error {
	d.e.cluster.Wipe(id)
	return nil
}

// Damage flips bits in the last sectors of the log, or in all of them.
func (d driver) Damage(id string, _ nemesis.Part, rng *rand.Rand) (where string, err error) {
	d.e.logs.damaged.Store(true)
	sectors := oneOf(rng, 1, 4, allSectors)
	d.e.flipBits(id, sectors)
	if sectors == allSectors {
		return "flip a bit in each sector of the log of " + id, nil
	}
	return fmt.Sprintf("flip a bit in the last %d sectors of the log of %s", sectors, id), nil
}
