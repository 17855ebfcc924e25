package nemesis

import (
	"context"
	"errors"
)

// The variants of the faults diskfull and corrupt.
const (
	reserve = "reserve"
	full    = "full"

	damagedLog   = "log"
	damagedTable = "table"
)

var diskFaults = []fault{
	{
		name: "powercut", does: "simulate power loss: kill processes and discard unsynced data",
		variants: []string{every, primary},
		needs:    needs(Killing, PowerCuts),
		begin:    cutPower,
	},
	{
		name: "diskfull", does: "fill the disk of the busiest primary up to the reserve, or completely",
		variants: []string{reserve, full},
		needs:    needs(Killing, Filling),
		begin:    fill,
	},
	{
		name: "fsync-error", does: "make every write and fsync on a disk fail",
		variants: []string{primary, replica},
		needs:    needs(Killing, Breaking),
		begin:    breakDisk,
	},
	{
		name: SlowDisk, does: "delay every write and fsync on one or all disks",
		variants: []string{primary, leader, every},
		params:   map[string]func(string) error{delay: positiveDuration},
		needs:    needs(Delaying),
		begin:    slowDown,
	},
	{
		name: "failed-table", does: "make table creation fail during a compaction on the busiest primary",
		needs: needs(FailingTables),
		begin: failTable,
	},
	{
		name: "wipe", does: "kill a node and restart it with an empty disk",
		variants: []string{primary, replica}, losesDisk: true,
		needs: needs(Killing, Erasing),
		begin: wipe,
	},
	{
		name: "corrupt", does: "stop a node and flip bits in its WAL or in a Badger table",
		variants: []string{damagedLog, damagedTable}, losesDisk: true,
		needs: needs(Killing, Erasing, Damaging),
		begin: corrupt,
	},
	{
		name: "forget", does: "kill one or all nodes, and corrupt or truncate the tail of one WAL",
		variants: []string{primary, replica, every}, losesDisk: true,
		needs: needs(Killing, Damaging),
		begin: forget,
	},
	{
		name: "rollback", does: "kill one or all nodes, roll one disk back, and restart immediately",
		variants: []string{primary, replica, every}, losesDisk: true,
		needs: needs(Killing, Restoring),
		begin: rollBack,
	},
}

func cutPower(ctx context.Context, s *scene) error {
	nodes := s.victims()
	s.silence(nodes...)
	s.undo(func(ctx context.Context) error { return s.driver.(Killer).Start(ctx, nodes...) })
	return s.driver.(Power).CutPower(ctx, nodes...)
}

// belowReserve is so little free space that a node refuses writes, but still
// has room for its own needs.
const belowReserve = 64 << 20

func fill(_ context.Context, s *scene) error {
	d, k, node := s.driver.(Space), s.driver.(Killer), s.busiest("")
	s.hit(node)
	s.window.Down = true // writes are rejected if a partition cannot spare the node
	left := int64(belowReserve)
	if s.spec.Variant == full {
		left = 0
	}
	s.undo(func(ctx context.Context) error {
		if err := d.Free(node); err != nil || k.Running(node) {
			return err
		}
		s.note("the node ended")
		return k.Start(ctx, node)
	})
	return d.Fill(node, left)
}

func breakDisk(ctx context.Context, s *scene) error {
	d, node := s.driver.(Breaker), s.victims()[0]
	s.silence(node)
	s.undo(func(ctx context.Context) error {
		if err := d.Repair(ctx, node); err != nil {
			return err
		}
		return s.driver.(Killer).Start(ctx, node)
	})
	return d.Break(ctx, node)
}

func failTable(ctx context.Context, s *scene) error {
	node := s.busiest("")
	s.silence(node)
	what, err := s.driver.(Tables).FailTable(ctx, node)
	s.note("%s", what)
	return err
}

func wipe(ctx context.Context, s *scene) error {
	d, k, node := s.driver.(Data), s.driver.(Killer), s.victims()[0]
	s.silence(node)
	s.undo(func(ctx context.Context) error { return k.Start(ctx, node) })
	if err := k.Kill(ctx, node); err != nil {
		return err
	}
	return d.Wipe(node)
}

func corrupt(ctx context.Context, s *scene) error {
	d, k, node := s.driver.(Data), s.driver.(Killer), s.any()
	s.silence(node)
	s.undo(func(ctx context.Context) error { return s.startDamaged(ctx, d, k, node) })
	part, end := Log, func() error { return k.Kill(ctx, node) }
	if s.spec.Variant == damagedTable {
		part, end = Table, func() error { return k.Stop(ctx, node) } // a clean stop writes the data in memory to a table
	}
	if err := end(); err != nil {
		return err
	}
	return s.damage(d, node, part)
}

func (s *scene) damage(d Data, node string, part Part) error {
	where, err := d.Damage(node, part, s.random)
	if errors.Is(err, ErrNoPlace) {
		s.window.NotRun = "the node has no data of this kind yet"
		return nil
	}
	s.note("%s", where)
	return err
}

// forget damages one disk only, because the other copies must have every
// acknowledged write.
func forget(ctx context.Context, s *scene) error {
	d, k, nodes := s.driver.(Data), s.driver.(Killer), s.victims()
	s.silence(nodes...)
	s.undo(func(ctx context.Context) error { return k.Start(ctx, nodes...) })
	if err := k.Kill(ctx, nodes...); err != nil {
		return err
	}
	return s.damage(d, nodes[s.random.IntN(len(nodes))], LogEnd)
}

// rollBack copies a disk now and restores it after the hold time, so the disk
// lacks everything that was written in between.
func rollBack(_ context.Context, s *scene) error {
	d, k, nodes := s.driver.(Data), s.driver.(Killer), s.victims()
	node := nodes[s.random.IntN(len(nodes))]
	s.hit(nodes...)
	s.note("the disk of %s", node)
	if err := d.Copy(node); err != nil {
		return err
	}
	s.undo(func(ctx context.Context) error {
		// The other copies must be complete when this one is rolled back.
		if err := s.driver.AwaitInSync(ctx); err != nil {
			return err
		}
		if err := k.Kill(ctx, nodes...); err != nil {
			return err
		}
		return errors.Join(d.Restore(node), k.Start(ctx, nodes...))
	})
	return nil
}

// startDamaged starts a node whose data may be damaged. If the node refuses its
// data, startDamaged gives it an empty disk, as its documentation tells the
// operator to do.
func (s *scene) startDamaged(ctx context.Context, d Data, k Killer, node string) error {
	err := k.Start(ctx, node)
	if err == nil {
		err = s.driver.AwaitInSync(ctx)
	}
	if err == nil || k.Running(node) {
		return err
	}
	s.note("the node refused its data")
	if err := d.Wipe(node); err != nil {
		return err
	}
	return k.Start(ctx, node)
}
