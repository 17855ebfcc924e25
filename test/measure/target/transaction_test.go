package target

import (
	"crypto/rand"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
)

// acceptTransactions is the acceptance test for one kind of transactions. On a cluster, its
// keys are in three partitions.
func acceptTransactions(t *testing.T, target Target, kind Kind) {
	base := rand.Text()
	a, b, c := base+"0", base+"1", base+"2"
	for _, tc := range []struct {
		steps []Op
		// want has the value or the number of each result.
		want string
	}{
		{[]Op{{Kind: Set, Key: a, Value: []byte("1")}, {Kind: Set, Key: b, Value: []byte("x")}}, "[0 0]"},
		{[]Op{{Kind: Get, Key: a}, {Kind: Get, Key: b}, {Kind: Get, Key: c}}, "[1 x 0]"},
		{[]Op{{Kind: Increment, Key: a, Delta: 41}, {Kind: Get, Key: a}, {Kind: Delete, Key: b}, {Kind: Append, Key: c, Value: []byte("yz")}}, "[42 42 0 2]"},
		{[]Op{{Kind: Get, Key: a}, {Kind: Get, Key: b}, {Kind: Get, Key: c}}, "[42 0 yz]"},
		{[]Op{{Kind: Delete, Key: a}, {Kind: Delete, Key: c}}, "[0 0]"},
	} {
		r, err := target.Do(t.Context(), Op{Kind: kind, Ops: tc.steps})
		if got := shown(r); err != nil || got != tc.want {
			t.Fatalf("%+v: %s, %v, want %s", tc.steps, got, err, tc.want)
		}
	}

	var (
		clients   sync.WaitGroup
		committed atomic.Int64
	)
	for range 6 {
		clients.Go(func() {
			_, err := target.Do(t.Context(), Op{Kind: kind, Ops: []Op{{Kind: Increment, Key: a, Delta: -1}, {Kind: Increment, Key: c, Delta: 1}}})
			if err == nil {
				committed.Add(1)
			} else if kind != Update || OutcomeOf(err) != Failed {
				t.Errorf("transfer: %v (%v)", err, OutcomeOf(err))
			}
		})
	}
	clients.Wait()
	r, err := target.Do(t.Context(), Op{Kind: kind, Ops: []Op{{Kind: Get, Key: a}, {Kind: Get, Key: c}}})
	if n := committed.Load(); err != nil || n == 0 || shown(r) != fmt.Sprint([]int64{-n, n}) {
		t.Errorf("the balances after %d transfers are %s: %v", n, shown(r), err)
	}
}

func shown(r Result) string {
	var all []string
	for _, part := range r.Results {
		if part.Found {
			all = append(all, string(part.Value))
		} else {
			all = append(all, strconv.FormatInt(part.Number, 10))
		}
	}
	return fmt.Sprint(all)
}
