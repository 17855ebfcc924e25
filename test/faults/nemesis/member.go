package nemesis

import "context"

// The variants of the fault membership.
const (
	join  = "join"
	drain = "drain"
	leave = "leave"
)

// changeMembers adds a node, and drains or removes another one. When the fault
// has ended, the cluster has as many nodes as before.
func changeMembers(ctx context.Context, s *scene, _ []string) error {
	d := s.cluster
	victim := s.any()
	guest, err := d.Join(ctx)
	if err != nil {
		return err
	}
	s.hit(guest)
	s.undo(func(ctx context.Context) error { return d.Leave(ctx, guest) })
	if err := d.AwaitInSync(ctx); err != nil {
		return err
	}
	switch s.spec.Variant {
	case drain:
		s.hit(victim)
		s.undo(func(ctx context.Context) error { return d.Undrain(ctx, victim) })
		return d.Drain(ctx, victim)
	case leave:
		s.hit(victim)
		s.undo(func(ctx context.Context) error {
			if _, err := d.Join(ctx); err != nil {
				return err
			}
			return d.AwaitInSync(ctx)
		})
		return d.Leave(ctx, victim)
	default:
		return nil
	}
}
