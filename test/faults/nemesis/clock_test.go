package nemesis

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func (f *fake) StartAhead(ctx context.Context, node string, by time.Duration) error {
	return errors.Join(f.Jump(node, by), f.Start(ctx, node))
}

func (f *fake) WriteExpiring(context.Context) (func(context.Context) error, error) {
	return func(context.Context) error { return f.act("check keys") }, f.act("write keys")
}

func TestClockAtStartFailsIfKeysExpireEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake()
		f.fails = "check keys"
		if _, err := f.run(t.Context(), t, "clock-at-start:leader", 1); err == nil || !strings.Contains(err.Error(), "check keys failed") {
			t.Errorf("the run ends with %v", err)
		}
		if got := strings.Join(f.acts, ", "); got != "write keys, kill b, clock of b, start b, clock of b, check keys" {
			t.Error(got)
		}
	})
}
