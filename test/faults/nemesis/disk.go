package nemesis

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// The variants of the faults diskfull and corrupt.
const (
	reserve = "reserve"
	full    = "full"

	damagedLog   = "log"
	damagedTable = "table"
)

func cutPower(ctx context.Context, s *scene, nodes []string) error {
	s.startLater(nodes)
	return s.driver.CutPower(ctx, nodes...)
}

// belowReserve is so little free space that a node refuses writes, but still
// has room for its own needs.
const belowReserve = 64 << 20

func fill(_ context.Context, s *scene, nodes []string) error {
	node := nodes[0]
	s.window.Down = true // writes are rejected if a partition cannot spare the node
	left := int64(belowReserve)
	if s.spec.Variant == full {
		left = 0
	}
	s.undo(func(ctx context.Context) error {
		if err := s.driver.Free(node); err != nil || s.driver.Running(node) {
			return err
		}
		s.note("the node ended")
		return s.driver.Start(ctx, node)
	})
	return s.driver.Fill(node, left)
}

func breakDisk(ctx context.Context, s *scene, nodes []string) error {
	node := nodes[0]
	s.undo(func(ctx context.Context) error {
		if err := s.driver.Repair(ctx, node); err != nil {
			return err
		}
		return s.driver.Start(ctx, node)
	})
	return s.driver.Break(ctx, node)
}

const usualDiskDelay = 100 * time.Millisecond

// slowDown delays disks. The fault fails if it has delayed no call.
func slowDown(_ context.Context, s *scene, nodes []string) error {
	for _, node := range nodes {
		s.undo(func(ctx context.Context) error {
			s.noteRoles(ctx, node)
			calls, err := s.driver.Delay(node, 0)
			if err == nil && calls == 0 {
				return fmt.Errorf("%s delayed no write of %s", s.spec, node)
			}
			return err
		})
		if _, err := s.driver.Delay(node, s.spec.duration(delay, usualDiskDelay)); err != nil {
			return err
		}
	}
	return nil
}

func failTable(ctx context.Context, s *scene, nodes []string) error {
	what, err := s.cluster.FailTable(ctx, nodes[0])
	s.note("%s", what)
	return err
}

func wipe(ctx context.Context, s *scene, nodes []string) error {
	if err := kill(ctx, s, nodes); err != nil {
		return err
	}
	return s.driver.Wipe(nodes[0])
}

func corrupt(ctx context.Context, s *scene, nodes []string) error {
	node := nodes[0]
	s.undo(func(ctx context.Context) error { return s.startDamaged(ctx, node) })
	if s.spec.Variant == damagedTable {
		// A clean stop writes the data in memory to a table.
		if err := s.cluster.Stop(ctx, node); err != nil {
			return err
		}
		return s.damage(node, Table)
	}
	if err := s.driver.Kill(ctx, node); err != nil {
		return err
	}
	return s.damage(node, Log)
}

func (s *scene) damage(node string, part Part) error {
	where, err := s.driver.Damage(node, part, s.random)
	if errors.Is(err, ErrNoPlace) {
		s.window.NotRun = "the node has no data of this kind yet"
		return nil
	}
	s.note("%s", where)
	return err
}

// startDamaged starts a node whose data may be damaged. If the node refuses its
// data, startDamaged gives it an empty disk, as its documentation tells the
// operator to do.
func (s *scene) startDamaged(ctx context.Context, node string) error {
	if refused, err := s.driver.StartDamaged(ctx, node); !refused {
		return err
	}
	s.note("the node refused its data")
	if err := s.driver.Wipe(node); err != nil {
		return err
	}
	return s.driver.Start(ctx, node)
}

// forget damages one disk only, because the other copies must have every
// acknowledged write.
func forget(ctx context.Context, s *scene, nodes []string) error {
	if err := kill(ctx, s, nodes); err != nil {
		return err
	}
	return s.damage(nodes[s.random.IntN(len(nodes))], LogEnd)
}

// rollBack copies a disk now and restores it after the hold time, so the disk
// lacks everything that was written in between.
func rollBack(_ context.Context, s *scene, nodes []string) error {
	node := nodes[s.random.IntN(len(nodes))]
	s.note("the disk of %s", node)
	if err := s.cluster.Copy(node); err != nil {
		return err
	}
	s.undo(func(ctx context.Context) error {
		// The other copies must be complete when this one is rolled back.
		if err := s.cluster.AwaitInSync(ctx); err != nil {
			return err
		}
		if err := s.driver.Kill(ctx, nodes...); err != nil {
			return err
		}
		return errors.Join(s.cluster.Restore(node), s.driver.Start(ctx, nodes...))
	})
	return nil
}
