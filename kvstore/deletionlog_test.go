package kvstore_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/logqueue"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
)

func TestEachAPILogsBulkDeletionsWithTheUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, err := os.Create(filepath.Join(t.TempDir(), "log"))
		must(t, err)
		defer log.Close()
		w := testworld.Start(t, testworld.WithToken(identity.NewToken()), func(control *clusterkit.Options, _ *kvstore.Options) {
			control.Logger = slog.New(slog.NewTextHandler(log, nil))
		})
		ann := databaseWorld{World: w}.user(api.User{Name: "ann"})
		ann.expect("MSET a v b v c v;SELECT 2;MSET a1 v a2 v b v", "OK OK OK")
		for _, dryRun := range []bool{true, false} {
			_, err := ann.Database(2).DeleteRange(t.Context(), client.Range{Prefix: "a"}, client.DeleteRangeOptions{DryRun: dryRun})
			must(t, err)
		}
		ann.expect("flushdb;FLUSHALL", "OK OK")

		logqueue.Of(w.ClusterKit.Logger()).Flush()
		text, err := os.ReadFile(log.Name())
		must(t, err)
		got := regexp.MustCompile(`command=.* complete=.*`).FindAllString(string(text), -1)
		want := []string{
			`command="DELETE /v1/keys" user=ann db=2 prefix=a deleted=2 complete=true`,
			`command=FLUSHDB user=ann db=2 deleted=1 complete=true`,
			`command=FLUSHALL user=ann all_dbs=true deleted=3 complete=true`,
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
