package route_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/internal/memory"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

// startWithoutQuota starts nodes of which one has no quota for a value of 100 kB.
func startWithoutQuota(t *testing.T, full string) map[string]*storetest.Node {
	t.Helper()
	c := storetest.NewControl(t, 3, "a", "b", "c")
	return storetest.StartEach(t, c, []string{"a", "b", "c"}, func(p *storetest.Node) {
		p.LargeValues = true
		if p.ID == full {
			p.QuotaBytes = 1
		}
	})
}

func TestARequestOverTheQuotaIsExecutedOnceAsALargeOne(t *testing.T) {
	for _, full := range []string{"a", "b"} {
		synctest.Test(t, func(t *testing.T) {
			nodes := startWithoutQuota(t, full)
			value := strings.Repeat("v", 100_000)
			for id, p := range nodes {
				keys := keysApart(p, id)
				r := p.Redis()
				r.Memory = new(p.Router.Quota().NewClaim())
				for _, key := range keys {
					r.Want("OK", "SET "+key+" "+value)
				}
				r.Want("1", "HSET hash"+id+" field "+value)

				r.Want(value, "GET "+keys[0])
				if id == full && !r.Grown {
					t.Errorf("%s is full, and has run a GET as a small request", full)
				}
				r.Want("100000", "HSTRLEN hash"+id+" field")
				r.Want("100001", "APPEND "+keys[0]+" x")
				r.Want("100002 100001 100001", "APPEND "+keys[0]+" x", "APPEND "+keys[1]+" x", "APPEND "+keys[2]+" x")
				r.Want(value+"x", "GETDEL "+keys[1])
				r.Memory.Release()
			}
			wantNoRecords(t, nodes["a"])
			for id, p := range nodes {
				if used := p.Router.Quota().Used(); used != 0 {
					t.Errorf("%s is full: %s still counts %d bytes", full, id, used)
				}
			}
		})
	}
}

func TestOnlyALimitThatMemoryRaisesNamesTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b")
		p := storetest.StartEach(t, c, []string{"a", "b"}, func(p *storetest.Node) {
			p.LargeValues = true
			p.Large = memory.Large{DataBytes: 2 << 20}
		})["a"]
		r := p.Redis()
		r.Want("1", "SADD set member")
		for _, test := range []struct {
			command string
			helps   bool
		}{
			{"SETRANGE key 8000000 x", true},
			{"SRANDMEMBER set -500000", true},
			{"SRANDMEMBER set -2000000", false},
			{"SETRANGE key 17000000 x", false},
			{fmt.Sprintf("GET %05000d", 0), false},
		} {
			_, err := p.Router.Do(&r.Caller, storetest.Parse(test.command))
			if !errors.Is(err, api.ErrTooLarge) || strings.Contains(err.Error(), "MEMORY_BUDGET") != test.helps {
				t.Errorf("%.30s: %v", test.command, err)
			}
		}
	})
}
