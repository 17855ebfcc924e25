package scan_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

// A backup reads a partition again after api.ErrSnapshotGone, and gives up after other errors.
func TestABackupStartsAgainWhenItsPrimaryIsCorrupt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes := storetest.SecondEpoch(t, "a", "b", "c")
		for _, n := range nodes {
			storetest.FillWith(t, n, storetest.Filled, func(i int) []byte { return fmt.Appendf(nil, "%0100d", i) })
			n.Start()
		}
		backup := all2("")
		backup.Pieces = true
		first, err := nodes["b"].Scanner.Scan(t.Context(), backup)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Truncate(filepath.Join(replica.DataDir(nodes["a"].Dir), "values", "00000001.values"), 0); err != nil {
			t.Fatal(err)
		}
		rest := backup
		rest.Cursor = first.Cursor
		if _, _, err := nodes["b"].ScanAll(rest); !errors.Is(err, api.ErrSnapshotGone) {
			t.Fatalf("the scan ends with %v", err)
		}
		if found, _, err := nodes["b"].ScanAll(backup); err != nil || len(found) != storetest.Filled {
			t.Errorf("the second scan has %d keys, %v", len(found), err)
		}
	})
}
