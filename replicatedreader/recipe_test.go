package replicatedreader_test

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/boltstorage"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/kvstore/objects"
	"github.com/skshohagmiah/clusterkit/replicatedreader"
)

// This file has the code of docs/library/replicated.md.

var (
	app      = objects.NewApp()
	accounts = objects.Define[Account](app, "account")
	replace  = objects.Method(accounts, "replace", func(c *objects.Call, a *Account, old Account) (objects.None, error) {
		*a = old
		c.Create() // stores the zero value too
		return objects.None{}, nil
	})
	moves  = objects.Define[struct{}](app, "move")
	finish = objects.Method(moves, "finish", func(c *objects.Call, _ *struct{}, _ objects.None) (objects.None, error) {
		c.Create()
		return objects.None{}, nil
	})
)

func moveToObjects(ctx context.Context, oldDirs []string) error {
	if _, err := moves.Get(ctx, "ledger"); !errors.Is(err, objects.ErrNotFound) {
		return err // nil if an earlier run has finished
	}
	err := replicatedreader.Read(oldDirs, newLedger, func(_ int, l ledger) error {
		for name, account := range l {
			if _, err := replace.Call(ctx, name, account); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	_, err = finish.Call(ctx, "ledger", objects.None{})
	return err
}

func moveToDB(ctx context.Context, db *clusterkit.DB, oldDirs []string) error {
	if _, finished, err := db.Read(ctx, "move/ledger"); finished || err != nil {
		return err
	}
	err := replicatedreader.Read(oldDirs, newLedger, func(_ int, l ledger) error {
		for name, account := range l {
			value, err := json.Marshal(account)
			if err != nil {
				return err
			}
			if err := db.Write(ctx, clusterkit.Item{Key: "account/" + name, Value: value}); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return db.Write(ctx, clusterkit.Item{Key: "move/ledger", Value: []byte("finished")})
}

// destination is a new cluster.
type destination struct {
	move  func(oldDirs []string) error
	list  func() ledger
	erase func(account string) error
}

// checkMove interrupts a move, repeats it, and repeats it again after a client has changed the data.
func checkMove(t *testing.T, start func(t *testing.T) destination) {
	for _, name := range []string{"0.1.0-killed", "0.6.0-stopped"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := extract(t, name)
				to := start(t)

				last := g.files("*/replicated/state/partition-3.snapshot*")
				for _, file := range last {
					must(t, os.Rename(file, file+".away"))
				}
				err := to.move(g.dirs)
				if moved := len(to.list()); err == nil || moved == 0 || moved == len(g.clients) {
					t.Fatalf("without the last partition, %d accounts were moved: %v", moved, err)
				}
				for _, file := range last {
					must(t, os.Rename(file+".away", file))
				}
				must(t, to.move(g.dirs))
				g.expect(to.list())

				must(t, to.erase("account-1"))
				must(t, to.move(g.dirs))
				if _, returned := to.list()["account-1"]; returned {
					t.Error("a finished move has brought a deleted account back")
				}
			})
		})
	}
}

func TestMoveToObjects(t *testing.T) {
	checkMove(t, func(t *testing.T) destination {
		kvtest.New(t, kvtest.Config{Open: app.Open})
		list := func() ledger {
			all := ledger{}
			for object, err := range accounts.List(t.Context(), "") {
				must(t, err)
				all[object.ID] = object.Value
			}
			return all
		}
		return destination{
			move:  func(oldDirs []string) error { return moveToObjects(t.Context(), oldDirs) },
			list:  list,
			erase: func(account string) error { return accounts.Delete(t.Context(), account) },
		}
	})
}

func TestMoveToDB(t *testing.T) {
	checkMove(t, func(t *testing.T) destination {
		db := startDB(t)
		list := func() ledger {
			all := ledger{}
			for item, err := range db.Scan(t.Context(), clusterkit.Range{Prefix: "account/"}) {
				must(t, err)
				var account Account
				must(t, json.Unmarshal(item.Value, &account))
				all[strings.TrimPrefix(item.Key, "account/")] = account
			}
			return all
		}
		return destination{
			move: func(oldDirs []string) error { return moveToDB(t.Context(), db, oldDirs) },
			list: list,
			erase: func(account string) error {
				return db.Write(t.Context(), clusterkit.Item{Key: "account/" + account, Deleted: true})
			},
		}
	})
}

// startDB starts three nodes, and returns the DB of one.
func startDB(t *testing.T) (db *clusterkit.DB) {
	var stores []*boltstorage.Store
	t.Cleanup(func() { // runs after the cluster has stopped
		for _, store := range stores {
			must(t, store.Close())
		}
	})
	prepare := func(ck *clusterkit.ClusterKit) {
		store, err := boltstorage.Open(filepath.Join(ck.Options().DataDir, "items.db"), boltstorage.PurgeTombstones)
		must(t, err)
		stores = append(stores, store)
		db = clusterkit.NewDB(ck, store.Storage())
	}
	clustertest.New(t, clustertest.Config{Prepare: prepare}).WaitHealthy()
	return db
}
