package objects

import (
	"testing"
	"testing/synctest"
)

func TestAnUndeclaredRenameFailsInsteadOfShowingZero(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, ctx := newBank(t).startReplaceable(), t.Context()
		must(t, errorOf(b.add.Call(ctx, "ann", 1000)))
		first := b.app

		renamed := NewApp()
		accounts := Define[centsAccount](renamed, "account")
		add := Method(accounts, "add", addCents)
		closeIfEmpty := Method(accounts, "close", func(c *Call, a *centsAccount, _ None) (None, error) {
			if a.Cents == 0 {
				c.Delete()
			}
			return None{}, nil
		})
		b.replace(renamed)
		const cause = `it lacks the field "Cents" and has the unknown fields ["Balance"]`
		expectError(t, errorOf(add.Call(ctx, "ann", 5)), ErrIncompatible, cause)
		expectError(t, errorOf(accounts.Get(ctx, "ann")), ErrIncompatible, cause)
		var listed error
		for _, err := range accounts.List(ctx, "") {
			listed = err
		}
		expectError(t, listed, ErrIncompatible, cause)
		expectError(t, errorOf(closeIfEmpty.Call(ctx, "ann", None{})), ErrIncompatible, cause)
		b.awaitWarning(`"account" lack the field "Cents" and have an unknown one, so their calls fail`)

		b.replace(first)
		b.expect("ann", 1000)
	})
}

// During a deploy, the method runs in one release, and its caller in another.
func TestAResultWithARenamedFieldIsNotReadAsZero(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t)
		read := Method(b.accounts, "read", func(_ *Call, a *account, _ None) (account, error) { return *a, nil })
		b.start(1)
		must(t, errorOf(b.add.Call(t.Context(), "ann", 1000)))

		renamed := &Func[None, centsAccount]{read.method}
		expectError(t, errorOf(renamed.Call(t.Context(), "ann", None{})), ErrOutcomeUnknown, `lacks the field "Cents"`)
		older := &Func[None, struct{}]{read.method}
		must(t, errorOf(older.Call(t.Context(), "ann", None{})))
	})
}
