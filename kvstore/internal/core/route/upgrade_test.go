package route_test

import (
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storetest"
)

func TestCommandsThatAnOldPrimaryLacksWaitForTheUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a")
		r := storetest.Start(t, c, "a")["a"].Redis()
		for _, version := range []int{protocol.LargeRequests - 1, protocol.LargeRequests} {
			c.Update(func(m *clusterkit.Map) { m.Protocol = version })
			for command, isNew := range map[string]bool{
				"BITOP NOT a b": true, "BITPOS a 1": true, "MEMORY USAGE a": true, "ZRANK a m WITHSCORE": true,
				"ZRANK a m": false, "MEMORY STATS": false,
			} {
				answer := r.Do(command)
				if waits := answer == string(api.CodeConflict); waits != (isNew && version < protocol.LargeRequests) {
					t.Errorf("%s with protocol %d: %s", command, version, answer)
				}
			}
		}
	})
}
