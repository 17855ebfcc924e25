//go:build unix

package main

import (
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/storagetest"
	"github.com/skshohagmiah/clusterkit/test/kit/realserver"
)

func TestEntriesFollowTheContract(t *testing.T) {
	url := realserver.StartPostgres(t).NewDatabase("node")
	db, err := openDatabase(t.Context(), url, "store-1", false)
	must(t, err)
	t.Cleanup(func() { db.close() })

	reopen := func() (clusterkit.Storage, error) {
		db.close()
		reopened, err := openDatabase(t.Context(), url, "store-1", true)
		if err != nil {
			return clusterkit.Storage{}, err
		}
		db = reopened
		return db.storage(), nil
	}
	options := storagetest.Options{MaxKeyBytes: maxKeyBytes, MaxValueBytes: maxValueBytes, Reopen: reopen}
	must(t, storagetest.TestStorage(t.Context(), db.storage(), options))
}
