package nemesis

import "context"

func kill(ctx context.Context, s *scene, nodes []string) error {
	s.startLater(nodes)
	return s.driver.Kill(ctx, nodes...)
}

// startLater starts nodes when the fault ends.
func (s *scene) startLater(nodes []string) {
	s.undo(func(ctx context.Context) error { return s.driver.Start(ctx, nodes...) })
}

func pause(_ context.Context, s *scene, nodes []string) error {
	s.undo(func(context.Context) error { return s.driver.Resume(nodes...) })
	return s.driver.Pause(nodes...)
}

func restart(ctx context.Context, s *scene, nodes []string) error {
	for _, n := range nodes {
		if err := s.cluster.AwaitInSync(ctx); err != nil {
			return err
		}
		if err := s.cluster.Stop(ctx, n); err != nil {
			return err
		}
		if err := s.driver.Start(context.WithoutCancel(ctx), n); err != nil {
			return err
		}
	}
	return nil
}

func clone(ctx context.Context, s *scene, nodes []string) error {
	return s.cluster.Clone(ctx, nodes...)
}
