package storage

import (
	"fmt"
	"testing"
)

func TestExpiriesShowTheNewestVersionsInARange(t *testing.T) {
	s := mustOpen(t, Options{Dir: t.TempDir()})
	expiring := func(lsn uint64, key string, expires uint64) Write {
		w := set(lsn, key, "v")
		w.Effect.Expires = expires
		return w
	}
	mustApply(t, s, batch(0, expiring(1, "a", 1), expiring(1, "b", 2), expiring(1, "c", 3), expiring(1, "d", 4), expiring(1, "e", 5)), batch(1, set(1, "other", "v")))
	mustApply(t, s, batch(0, del(2, "b"), set(2, "c", "v"), expiring(2, "d", 9)))
	for _, tc := range []struct{ from, to, want string }{{"", "", "a1c0d9e5"}, {"b", "e", "c0d9"}, {"f", "", ""}} {
		got := ""
		err := s.Expiries(0, []byte(tc.from), []byte(tc.to), func(key []byte, expires uint64) bool {
			got += fmt.Sprintf("%s%d", key, expires)
			return true
		})
		if err != nil || got != tc.want {
			t.Errorf("from %q to %q: %q, %v, want %q", tc.from, tc.to, got, err, tc.want)
		}
	}
}
