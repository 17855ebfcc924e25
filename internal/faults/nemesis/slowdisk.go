package nemesis

import (
	"context"
	"fmt"
	"time"
)

// SlowDisk is the name of the fault that needs [Delaying].
const SlowDisk = "slow-disk"

const usualDiskDelay = 100 * time.Millisecond

// slowDown delays disks. The fault fails if it has delayed no call.
func slowDown(_ context.Context, s *scene) error {
	d, by := s.driver.(Delayer), s.spec.duration(delay, usualDiskDelay)
	for _, node := range s.victims() {
		s.hit(node)
		s.undo(func(ctx context.Context) error {
			s.noteRoles(ctx, node)
			delayed, err := d.Delay(node, 0)
			if err == nil && delayed == 0 {
				return fmt.Errorf("%s delayed no write of %s", s.spec, node)
			}
			return err
		})
		if _, err := d.Delay(node, by); err != nil {
			return err
		}
	}
	return nil
}

// noteRoles records in how many in-sync sets a node still is, if the cluster answers.
func (s *scene) noteRoles(ctx context.Context, node string) {
	status, err := s.driver.Status(ctx)
	if err != nil {
		return
	}
	sets := 0
	for _, p := range status.Partitions {
		for _, m := range p.InSync {
			if m.Node == node {
				sets++
			}
		}
	}
	s.note("%s ended in %d of %d in-sync sets", node, sets, len(status.Partitions))
}
