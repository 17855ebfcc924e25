package objects

import (
	"testing"
	"testing/synctest"
)

func TestACollectionIsNoObject(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBank(t).startReplaceable()
		must(t, errorOf(b.kv.Command(t.Context(), "HSET", "object/account/ann", "Balance", "1")))
		must(t, errorOf(b.add.Call(t.Context(), "bob", 1)))

		expectError(t, errorOf(b.add.Call(t.Context(), "ann", 1)), ErrInvalid, "holds a hash")
		expectError(t, errorOf(b.accounts.Get(t.Context(), "ann")), ErrIncompatible, "holds a collection")
		listed := map[string]error{}
		for o, err := range b.accounts.List(t.Context(), "") {
			listed[o.ID] = err
		}
		expectError(t, listed["ann"], ErrIncompatible, "holds a collection")
		if err, found := listed["bob"]; !found || err != nil {
			t.Errorf("the list has %v", listed)
		}

		b.replace(b.app)
		b.awaitWarning("holds a collection")
		must(t, b.accounts.Delete(t.Context(), "ann"))
		must(t, errorOf(b.add.Call(t.Context(), "ann", 1)))
	})
}
