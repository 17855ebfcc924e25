package nemesis

import (
	"context"
	"time"
)

// ClockStarter starts nodes with wrong clocks. A driver with [SettingClocks] implements it.
type ClockStarter interface {
	Killer
	Clocks
	// StartAhead starts a stopped node whose clock is ahead, or behind if by is negative.
	StartAhead(ctx context.Context, node string, by time.Duration) error
	// WriteExpiring writes keys that live for an hour. check returns an error unless they have
	// the rest of that hour to live.
	WriteExpiring(ctx context.Context) (check func(context.Context) error, err error)
}

var clockAtStart = fault{
	name: "clock-at-start", does: "kill one or all nodes, restart one with clock skew, and verify TTLs",
	variants: []string{primary, leader, every},
	params:   map[string]func(string) error{"jump": anyDuration},
	needs:    needs(Killing, SettingClocks),
	begin:    startWithWrongClock,
}

func startWithWrongClock(ctx context.Context, s *scene) error {
	d, nodes := s.driver.(ClockStarter), s.victims()
	s.random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	wrong, by := nodes[0], s.spec.duration("jump", 2*time.Hour)
	s.silence(nodes...)
	s.note("%s by %v", wrong, by)
	check, err := d.WriteExpiring(ctx)
	if err != nil {
		return err
	}
	s.undo(func(ctx context.Context) error {
		for _, n := range nodes {
			if d.Running(n) {
				continue
			}
			if err := d.Start(ctx, n); err != nil {
				return err
			}
		}
		return check(ctx)
	})
	if err := d.Kill(ctx, nodes...); err != nil {
		return err
	}
	if err := d.StartAhead(ctx, wrong, by); err != nil {
		return err
	}
	s.undo(func(context.Context) error { return d.Jump(wrong, -by) })
	if len(nodes) == 1 {
		return nil
	}
	return d.Start(ctx, nodes[1:]...)
}
