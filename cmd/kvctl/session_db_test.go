package main

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/boltstorage"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// dbApplication is three nodes with a DB, and their operator. Tests leave node-3 running.
type dbApplication struct {
	operator
	db *clusterkit.DB
}

// newDBApplication has a route for all paths, which the requests of an administrator must not reach.
func newDBApplication(t *testing.T, partitions int, values map[string]string) dbApplication {
	var app dbApplication
	c := clustertest.New(t, clustertest.Config{
		Cluster: clusterkit.Config{PartitionCount: partitions},
		Options: func(o *clusterkit.Options) { o.Token = libraryToken },
		Prepare: func(ck *clusterkit.ClusterKit) {
			db, err := boltstorage.OpenDB(ck)
			must(t, "open", err)
			if ck.GetMyNodeID() == "node-3" {
				app.db = db
			}
			ck.HandleFunc("/", func(_ http.ResponseWriter, r *http.Request) {
				if ck.FromNode(r) || r.URL.Path != "/v1/" { // a client without a token looks for a store there
					t.Errorf("the application got %s", r.URL)
				}
			})
		},
	})
	c.WaitHealthy()
	app.operator = libraryOperator(t, c, libraryToken)
	var items []clusterkit.Item
	for key, value := range values {
		items = append(items, clusterkit.Item{Key: key, Value: []byte(value)})
	}
	must(t, "write", app.db.Write(t.Context(), items...))
	return app
}

func (a dbApplication) expectValues(want map[string]string) {
	a.t.Helper()
	got := map[string]string{}
	for item, err := range a.db.Scan(a.t.Context(), clusterkit.Range{}) {
		must(a.t, "scan", err)
		got[item.Key] = string(item.Value)
	}
	if !maps.Equal(got, want) {
		a.t.Errorf("the DB has %d items, which differ from the %d expected ones", len(got), len(want))
	}
}

func (o operator) exits(code int, text string, args ...string) {
	o.t.Helper()
	if got := o.try(o.t.Context(), "", args...); got.code != code || !strings.Contains(got.stderr, text) {
		o.t.Errorf("kvctl %s: %+v, want exit code %d and %q", strings.Join(args, " "), got, code, text)
	}
}

func numberedValues(count, size int) map[string]string {
	values := map[string]string{}
	for i := range count {
		values[fmt.Sprintf("key-%04d", i)] = fmt.Sprintf("%*d", size, i)
	}
	return values
}

func TestGetScanAndCountReadADB(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		long := strings.Repeat("z", 5000)
		app := newDBApplication(t, 4, map[string]string{"a/1": "one", "a/2": "", "a/3": "gone", "b\x1b\xff": "\x00\xfe", long: "long"})
		must(t, "delete", app.db.Write(t.Context(), clusterkit.Item{Key: "a/3", Deleted: true}))
		for command, want := range map[string]string{
			"get a/1":                     "one",
			"get a/2":                     "",
			"get " + long:                 "long",
			`get --quoted "b\x1b\xff"`:    "\x00\xfe",
			"scan a/":                     "a/1\na/2\n",
			"scan --sorted --limit 1":     "a/1\n",
			"scan --start a/2 --end c":    "a/2\n\"b\\x1b\\xff\"\n",
			"scan --prefix a/1 -o types":  "string\ta/1\n",
			"count":                       "4\n",
			"count a/ --start a/2":        "1\n",
			"count --start b --end a":     "0\n",
			"count --prefix without-keys": "0\n",
		} {
			if got := app.run(strings.Fields(command)...); got != want {
				t.Errorf("kvctl %.30s: got %q, want %q", command, got, want)
			}
		}
		app.says("scan b -o json", `"key_base64":"Yhv/"`, `"value_base64":"AP4="`, `"version"`)
		app.exits(session.ExitNotFound, "not found", "get", "a/3")
		app.exits(session.ExitUsage, "the key is empty", "get", "")
		app.exits(session.ExitError, "library-only application", "set", "k", "v")
		for _, command := range []string{
			"get k --db=1", "scan --reverse", "scan --newer", "count --db=1",
			"backup b --users", "backup b --split-transactions", "restore b --users", "restore b --tokens-above=5",
		} {
			args := strings.Fields(command)
			flag, _, _ := strings.Cut(args[len(args)-1], "=")
			app.exits(session.ExitUsage, "omit "+flag, args...)
		}

		app.cluster.SetDelay(clustertest.Outside, "node-1", 400*time.Millisecond)
		app.says("get a/1 --endpoints node-1:8080", "one")

		delete(app.env, "JOIN_TOKEN")
		app.exits(session.ExitAuthentication, "JOIN_TOKEN", "get", "a/1")
		app.exits(session.ExitAuthentication, "JOIN_TOKEN", "backup", t.TempDir())
	})
}

func TestAScanOfADBContinuesOverSeveralPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		app := newDBApplication(t, 3, numberedValues(30, 300_000))
		for limit, want := range map[string]int{"0": 30, "14": 14, "20": 20, "31": 30} {
			lines := strings.Split(strings.TrimSpace(app.run("scan", "-o", "json", "--limit", limit)), "\n")
			if last := fmt.Sprintf("key-%04d", want-1); len(lines) != want || !strings.Contains(lines[want-1], last) {
				t.Errorf("--limit %s: got %d lines, want %d up to %s", limit, len(lines), want, last)
			}
		}
	})
}

// During a rolling upgrade, some nodes lack the routes.
func TestANodeWithoutTheRoutesOfADBIsSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, clustertest.Config{
			Cluster: clusterkit.Config{PartitionCount: 1},
			Options: func(o *clusterkit.Options) { o.Token = libraryToken },
			Prepare: func(ck *clusterkit.ClusterKit) {
				storage := storageOfOneItem(new(atomic.Pointer[clusterkit.Item]))
				if ck.GetMyNodeID() == "node-4" {
					ck.CopyPartitions(storage)
				} else {
					clusterkit.NewDB(ck, storage)
				}
				ck.HandleFunc("/", func(_ http.ResponseWriter, r *http.Request) {
					if strings.HasPrefix(r.URL.Path, "/clusterkit/db/") {
						t.Errorf("the application got %s", r.URL)
					}
				})
			},
		})
		c.WaitHealthy()
		c.Add("node-4")
		c.WaitReady()
		o := libraryOperator(t, c, libraryToken)
		o.says("count --endpoints node-4:8080,node-1:8080", "0")
		o.exits(session.ExitError, "does not use NewDB", "count", "--endpoints", "node-4:8080")
	})
}

func TestABackupOfADBIsRestoredThroughFailovers(t *testing.T) {
	need.Time(t)
	dir := filepath.Join(t.TempDir(), "backup")
	values := numberedValues(600, 1000)
	maps.Copy(values, map[string]string{"\x00\xff": "\xff", "empty": "", kvwire.TimersPausedKey: "the application's own"})
	var epoch uint64
	runInBubble(t, "backup", func(t *testing.T) {
		app := newDBApplication(t, 4, values)
		epoch = app.cluster.Map().Partitions[0].Epoch
		var faults sync.WaitGroup
		faults.Go(func() {
			<-time.After(3 * time.Second) // the rate stretches the backup to nine seconds
			app.cluster.PowerOff("node-1")
		})
		app.says("backup --rate 64KiB "+dir, "4 of 4 partitions, 603 keys", "not one moment")
		faults.Wait()
		app.says("backup verify "+dir, "The backup is complete. It has 603 keys", "not one moment")
		app.refused("has a complete backup", "backup", dir)
		manifest, err := os.ReadFile(filepath.Join(dir, "manifest.json"))
		if err != nil || !bytes.Contains(manifest, []byte(`"db": true`)) || bytes.Contains(manifest, []byte(`"moment"`)) {
			t.Errorf("the manifest: %s, %v", manifest, err)
		}
	})
	runInBubble(t, "restore", func(t *testing.T) {
		app := newDBApplication(t, 7, nil)
		app.cluster.SetDelay("node-1", "node-2", 20*time.Millisecond)
		var restoring sync.WaitGroup
		var got result
		restoring.Go(func() { got = app.try(t.Context(), "", "restore", dir) })
		for app.run("count") == "0\n" {
			<-time.After(10 * time.Millisecond)
		}
		app.cluster.Kill("node-1")
		restoring.Wait()
		if got.code != session.ExitOK {
			t.Errorf("restore: %+v", got)
		}
		app.expectValues(values)
		if raised := app.cluster.Map().Partitions[0].Epoch; raised <= epoch+10 {
			t.Errorf("the epoch was %d, and is %d", epoch, raised)
		}
	})
	runInBubble(t, "restore into the store", func(t *testing.T) {
		o := operatorOf(t, kvtest.New(t, singleNode(2)))
		o.exits(session.ExitUnequal, "reserves some keys", "restore", dir)
		o.says("restore --allow-partial "+dir, "602 keys restored")
		if got := o.run("get", "--quoted", `"\x00\xff"`); got != "\xff" {
			t.Errorf("the binary key has %q", got)
		}
	})
}

func TestARestoreNeverOverwritesAnItemOfADB(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		app := newDBApplication(t, 2, map[string]string{"a/1": "old", "a/2": "old", "a/3": "old", "b": "old"})
		app.run("backup", dir)
		changes := []clusterkit.Item{{Key: "a/1", Value: []byte("new")}, {Key: "a/2", Deleted: true}, {Key: "b", Deleted: true}}
		must(t, "write", app.db.Write(t.Context(), changes...))

		app.refused("the cluster has keys", "restore", dir)
		app.refused("no key with the prefix", "restore", dir, "--prefix", "c")
		app.says("restore --prefix a/ "+dir, "1 keys restored, 2 existed already")
		app.expectValues(map[string]string{"a/1": "new", "a/2": "old", "a/3": "old"})
		app.exits(session.ExitUnequal, "keep their values (keys: 1)", "restore", dir, "--continue")
		app.says("restore --continue --allow-partial "+dir, "0 keys restored, 4 existed already")
		app.expectValues(map[string]string{"a/1": "new", "a/2": "old", "a/3": "old", "b": "old"})
	})
}

func TestWritesOfTheApplicationWinOverARunningRestore(t *testing.T) {
	dir := t.TempDir()
	runInBubble(t, "backup", func(t *testing.T) { newDBApplication(t, 2, numberedValues(200, 10)).run("backup", dir) })
	runInBubble(t, "restore", func(t *testing.T) {
		app := newDBApplication(t, 2, nil)
		app.cluster.SetDelay("node-1", "node-2", 5*time.Millisecond)
		app.cluster.SetDelay("node-1", "node-3", 5*time.Millisecond)
		written := numberedValues(200, 20)
		var writers sync.WaitGroup
		var delay time.Duration
		for key, value := range written {
			delay += time.Millisecond
			after := time.After(delay)
			writers.Go(func() {
				<-after
				if err := app.db.Write(t.Context(), clusterkit.Item{Key: key, Value: []byte(value)}); err != nil {
					t.Error(err)
				}
			})
		}
		app.run("restore", dir, "--prefix", "key-")
		writers.Wait()
		app.expectValues(written)
	})
}

func TestAnInterruptedBackupOfADBContinuesInABucket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		app := newDBApplication(t, 4, numberedValues(40, 10_000))
		for _, variable := range plainBucket(t) {
			name, value, _ := strings.Cut(variable, "=")
			app.env[name] = value
		}
		const place = "s3://backups/db"
		ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
		defer cancel()
		if got := app.try(ctx, "", "backup", place, "--rate", "64KiB"); got.code != session.ExitInterrupted {
			t.Fatalf("backup: %+v", got)
		}
		app.refused("the backup was interrupted", "backup", "verify", place)
		if got := app.run("backup", place, "--continue"); strings.Contains(got, "1 of 4") || !strings.Contains(got, "4 of 4 partitions, 40 keys") {
			t.Errorf("the continued backup says:\n%s", got)
		}
		must(t, "delete", app.db.Write(t.Context(), clusterkit.Item{Key: "key-0007", Deleted: true}))
		app.says("restore --prefix key- "+place, "1 keys restored, 39 existed already")
	})
}

func TestADBTakesOnlyThePlainKeysOfAStore(t *testing.T) {
	dir := t.TempDir()
	runInBubble(t, "backup", func(t *testing.T) {
		o := operatorOf(t, kvtest.New(t, singleNode(2)))
		for _, command := range []string{"set plain/1 v", "set plain/2 v", "set ttl v --ttl 1h", "set plain/1 other --db 3", "run RPUSH list a b"} {
			o.run(strings.Fields(command)...)
		}
		o.run("backup", dir)
	})
	runInBubble(t, "restore", func(t *testing.T) {
		app := newDBApplication(t, 3, nil)
		app.exits(session.ExitUnequal, "(keys: 3, such as", "restore", dir)
		app.expectValues(nil)
		app.says("restore --prefix plain/1 "+dir, "1 keys restored")
		app.says("restore --continue --allow-partial "+dir, "1 keys restored, 1 existed already", "cannot hold collections")
		app.expectValues(map[string]string{"plain/1": "v", "plain/2": "v"})
	})
}

func TestTheLargestItemsOfADBAreRestored(t *testing.T) {
	need.Time(t)
	dir := t.TempDir()
	values := map[string]string{"large": strings.Repeat("\xff", 32<<20-len("large")), strings.Repeat("k", 2<<20): "long key", "small": "v"}
	runInBubble(t, "backup", func(t *testing.T) {
		app := newDBApplication(t, 2, values)
		if got := app.run("get", "large"); got != values["large"] {
			t.Errorf("the value has %d bytes", len(got))
		}
		app.run("backup", dir)
	})
	runInBubble(t, "restore", func(t *testing.T) {
		app := newDBApplication(t, 3, nil)
		app.says("restore "+dir, "3 keys restored")
		app.expectValues(values)
	})
	runInBubble(t, "restore into the store", func(t *testing.T) {
		o := operatorOf(t, kvtest.New(t, singleNode(2)))
		o.refused("but 2 failed", "restore", dir)
		o.says("get small", "v")
	})
}
