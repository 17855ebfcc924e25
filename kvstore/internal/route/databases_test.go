package route_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

// in returns a client of a node that has selected a database.
func in(p *storetest.Node, database int) *storetest.Redis {
	r := p.Redis()
	r.Database = database
	return r
}

func TestCommandsUseTheirOwnDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 3, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		k := keysApart(nodes["a"], "plain")
		all, zero, one := strings.Join(k, " "), in(nodes["a"], 0), in(nodes["b"], 1)
		zero.Want("OK", fmt.Sprintf("MSET %s z0 %s z1 %s z2", k[0], k[1], k[2]))
		one.Want("1", fmt.Sprintf("MSETNX %s o0 %s o2", k[0], k[2]))
		one.Want("OK 0 1", "RENAME "+k[0]+" "+k[1], "COPY "+k[2]+" "+k[0]+" DB 0", "COPY "+k[2]+" "+k[0]+" DB 2")
		one.Want("0 1 OK o1", "MOVE "+k[1]+" 0", "MOVE "+k[2]+" 2", "SET "+k[0]+" o1", "GET "+k[0])
		zero.Want("z0 z1 z2 OK o1 o0 nil OK o2 nil o2", "MGET "+all, "db.select 1", "MGET "+all, "db.select 2", "MGET "+all)
	})
}

func TestTransfersBetweenDatabasesKeepTheTotal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 3, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		k := keysApart(nodes["a"], "account")
		var clients sync.WaitGroup
		for i, id := range []string{"a", "b", "c"} {
			r := in(nodes[id], 1)
			clients.Go(func() {
				for range 5 {
					if answer := r.Do("DECR "+k[i], "db.select 2", "INCR "+k[(i+1)%3]); len(strings.Fields(answer)) != 3 {
						t.Errorf("a transfer gets %s", answer)
					}
				}
			})
		}
		clients.Wait()
		all := "MGET " + strings.Join(k, " ")
		in(nodes["c"], 0).Want("nil nil nil OK -5 -5 -5 OK 5 5 5", all, "db.select 1", all, "db.select 2", all)
	})
}
