package storage

import (
	"testing"
	"testing/synctest"
)

func TestACompactionLeavesNoTableBuffers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := mixedWorld(t, cached, 1)
		pool := findTableBuffers(w.db).pool
		if pool == nil {
			t.Fatal("this version of Badger has no such pool: check its memory under constant writes")
		}
		must(t, w.compactUntil(t.Context(), never))
		buffer := pool.Get(0, "")
		defer buffer.Release()
		if size := buffer.Allocated(); size > 1<<20 {
			t.Errorf("the pool has a buffer of %d bytes", size)
		}
	})
}
