package golden

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// dbData is what the clients of testdata/programs/db have written.
type dbData struct {
	Membership string
	// Items has the fingerprint of each value, by its key in a URL. A deleted item has an empty value.
	Items map[string]string
	// Rounds counts the calls of growItems.
	Rounds int
}

func TestDBOpens(t *testing.T) {
	t.Parallel()
	open := func(t *testing.T, a archive) {
		data := &dbData{}
		c := newCluster(t, localcluster.Options{Binary: program(t, "db"), Dir: a.unpack(t, data)})
		c.startAll()
		c.checkUpgraded(data.Membership)
		await.True(t, "the default of two replicas for each write", func() bool { return c.status().MinInSync == 2 })
		c.checkItems(data)
		c.checkReplicas()

		c.growItems(data)
		if !testing.Short() { // the result of the upgrade must survive a crash
			must(t, "kill", c.KillAll(c.ctx))
			c.startAll()
		}
		c.checkItems(data)
	}
	eachArchive(t, "db-stopped", withDB, open)
	eachArchive(t, "db-killed", withDB, open)
}

// growItems writes new items. Of those of the last round, it deletes some and overwrites some.
func (c *cluster) growItems(data *dbData) {
	c.t.Helper()
	put := func(round, i int, value string) {
		key := fmt.Sprint(round, "-", i, "%00%FF")
		c.request(c.Nodes()[0], http.MethodPut, "/items/"+key, value)
		data.Items[key] = harness.Fingerprint([]byte(value))
	}
	for i := range 16 {
		put(data.Rounds+1, i, strings.Repeat(fmt.Sprint(data.Rounds, i), 1<<i))
	}
	for i := range 6 {
		put(data.Rounds, i, "")
		put(data.Rounds, 6+i, "overwritten")
	}
	data.Rounds++
}

func (c *cluster) checkItems(data *dbData) {
	c.t.Helper()
	for key, want := range data.Items {
		value := c.request(c.Nodes()[0], http.MethodGet, "/items/"+key, "")
		if got := harness.Fingerprint([]byte(value)); got != want {
			c.t.Errorf("%s is %.20q (%s), want %s", key, value, got, want)
		}
	}
}
