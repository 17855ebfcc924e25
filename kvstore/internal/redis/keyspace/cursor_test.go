package keyspace

import "testing"

func TestABusyScanDoesNotDisplaceASlowOne(t *testing.T) {
	var c cursors
	const slow, last = 1, 3 * maxFresh
	c.add(slow, bookmark{})
	for id := uint64(slow + 1); id <= last; id++ {
		c.add(id, bookmark{})
		c.use(id)
	}
	for _, id := range []uint64{slow, last} {
		if _, ok := c.use(id); !ok {
			t.Errorf("cursor %d is forgotten", id)
		}
	}
	for id := range uint64(last) {
		c.add(last+1+id, bookmark{})
	}
	if len(c.byID) != maxFresh+maxUsed {
		t.Errorf("%d cursors are remembered", len(c.byID))
	}
}
