package nemesis

import (
	"context"
	"slices"
	"time"
)

func jump(_ context.Context, s *scene, nodes []string) error {
	by := s.spec.duration("jump", time.Hour)
	if _, given := s.spec.params["jump"]; !given && s.random.IntN(2) == 0 {
		by = -by
	}
	s.note("by %v", by)
	for _, n := range nodes {
		if err := s.driver.Jump(n, by); err != nil {
			return err
		}
		s.undo(func(context.Context) error { return s.driver.Jump(n, -by) })
	}
	return nil
}

func startWithWrongClock(ctx context.Context, s *scene, nodes []string) error {
	nodes = s.shuffled(nodes)
	wrong := nodes[0]
	by := s.spec.duration("jump", 2*time.Hour)
	s.note("%s by %v", wrong, by)
	check, err := s.cluster.WriteExpiring(ctx)
	if err != nil {
		return err
	}
	s.undo(func(ctx context.Context) error {
		for _, n := range slices.DeleteFunc(slices.Clone(nodes), s.driver.Running) {
			if err := s.driver.Start(ctx, n); err != nil {
				return err
			}
		}
		return check(ctx)
	})
	if err := s.driver.Kill(ctx, nodes...); err != nil {
		return err
	}
	if err := s.cluster.StartAhead(ctx, wrong, by); err != nil {
		return err
	}
	s.undo(func(context.Context) error { return s.driver.Jump(wrong, -by) })
	if len(nodes) == 1 {
		return nil
	}
	return s.driver.Start(ctx, nodes[1:]...)
}
