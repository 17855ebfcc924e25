package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// severalParts is a number of elements that takes pages in a node, and two lines in a file.
const severalParts = 1100

func runCommands(t *testing.T, c *client.Client, commands ...[]string) []api.Reply {
	t.Helper()
	replies, err := c.Commands(t.Context(), commands...)
	must(t, commands[0][0], err)
	return replies
}

// withElements returns a command followed by the words of some elements. A # in them is the number.
func withElements(command string, count int, element string) []string {
	words := strings.Fields(command)
	for i := range count {
		words = append(words, strings.Fields(strings.ReplaceAll(element, "#", strconv.Itoa(i)))...)
	}
	return words
}

// fillWithCollections writes small and large collections of each type, and returns the number of keys.
func fillWithCollections(t *testing.T, c *client.Client) int {
	runCommands(t, c,
		[]string{"SET", "string", "-1"},
		[]string{"HSET", "app/user", "zip", "=1+1", "name", "Änn, \"A\"\n", "", ""},
		[]string{"PEXPIRE", "app/user", "3600000"},
		[]string{"RPUSH", "binary\xff", "\x00\xff", "", "text", "text"},
		[]string{"ZADD", "scores", "-inf", "low", "inf", "high", "-0.1", "\xfe", "1700000000000.5", "time", "1e-300", "tiny"},
		[]string{"XADD", "emptied", "7-1", "a", "b"},
		[]string{"XDEL", "emptied", "7-1"},
		[]string{"XADD", "app/log", "1-1", "f", "@x", "f", "50%"},
		[]string{"XADD", "app/log", "2-0", "\xff", ""},
		withElements("RPUSH app/list", severalParts, "job-#"),
		withElements("SADD set", severalParts, "member-#"),
		[]string{"RPUSH", "wide", strings.Repeat("w", 200_000), "narrow"},
	)
	other := c.Database(7)
	runCommands(t, other,
		withElements("HSET app/hash", severalParts, "field-# value-#"),
		[]string{"EXPIRE", "app/hash", "7200"},
		withElements("ZADD ranking", severalParts, "#.5 player-#"),
		withElements("RPUSH app/list", 200, "other-#"),
	)
	var entries [][]string
	for i := range 70 {
		entries = append(entries, []string{"XADD", "events", fmt.Sprint(i+1, "-0"), "text", strings.Repeat("e", 1000)})
	}
	runCommands(t, other, append(entries, []string{"XDEL", "events", "70-0"})...)
	return 13
}

// contentOf reads all keys with the commands of Redis.
func contentOf(t *testing.T, c *client.Client) map[string]string {
	t.Helper()
	content := map[string]string{}
	for item, err := range c.Scan(t.Context(), "", client.ScanOptions{AllDatabases: true}) {
		must(t, "scan", err)
		text := fmt.Sprint(item.Type, string(item.Data), item.TTL.Round(10*time.Minute))
		read := func(command string, options ...string) api.Reply {
			return runCommands(t, c.Database(item.Database), append([]string{command, item.Key}, options...))[0]
		}
		switch item.Type {
		case "hash":
			if fields := read("HGETALL"); len(fields.Items) < severalParts {
				text += fmt.Sprint(fields.Items)
			} else {
				text += fmt.Sprint(fields.Map()) // a restore reorders the fields of a large hash
			}
		case "list":
			text += fmt.Sprint(read("LRANGE", "0", "-1").Items)
		case "set":
			text += fmt.Sprint(read("SMEMBERS").Items)
		case "zset":
			text += fmt.Sprint(read("ZRANGE", "0", "-1", "WITHSCORES").Items)
		case "stream":
			info := runCommands(t, c.Database(item.Database), []string{"XINFO", "STREAM", item.Key})[0].Map()
			text += fmt.Sprint(read("XRANGE", "-", "+").Items, info["last-generated-id"], info["max-deleted-entry-id"], info["entries-added"])
		}
		content[fmt.Sprint(item.Database, " ", item.Key)] = text
	}
	return content
}

func wantContent(t *testing.T, when string, c *client.Client, want map[string]string) {
	t.Helper()
	got := contentOf(t, c)
	for key := range want {
		if got[key] != want[key] {
			t.Errorf("%s: %q is %.300q, want %.300q", when, key, got[key], want[key])
		}
	}
	if len(got) != len(want) {
		t.Errorf("%s: the keys are %q", when, slices.Sorted(maps.Keys(got)))
	}
}

func deleteEverything(t *testing.T, c *client.Client) {
	for item, err := range c.Scan(t.Context(), "", client.ScanOptions{AllDatabases: true, KeysOnly: true}) {
		must(t, "scan", err)
		must(t, "delete", c.Database(item.Database).Delete(t.Context(), item.Key))
	}
}

func TestEachWayCarriesCollectionsWhole(t *testing.T) {
	need.FullSpeed(t)
	synctest.Test(t, func(t *testing.T) {
		from, to := kvtest.New(t, singleNode(2)), kvtest.New(t, singleNode(3))
		before, after, restored := operatorOf(t, from), operatorOf(t, to), to.Client()
		keys := fillWithCollections(t, from.Client())
		want := contentOf(t, from.Client())

		dir := t.TempDir()
		before.run("backup", dir)
		before.says("backup verify "+dir, fmt.Sprint("It has ", keys, " keys"))
		after.says("restore "+dir, fmt.Sprint(keys, " keys restored"))
		wantContent(t, "restored", restored, want)
		after.says("restore --continue "+dir, fmt.Sprint("0 keys restored, ", keys, " existed"))

		for _, export := range []string{"export ", "export --format csv --split-transactions "} {
			file := filepath.Join(t.TempDir(), "all")
			before.says(export+file, fmt.Sprint(keys, " keys exported"))
			after.says("import "+file, fmt.Sprint("0 keys imported, ", keys, " unchanged"))
			deleteEverything(t, restored)
			after.says("import "+file, fmt.Sprint(keys, " keys imported"))
			wantContent(t, export, restored, want)
		}

		file := filepath.Join(t.TempDir(), "some.csv")
		before.says("export --prefix app/ --db 7 "+file, "2 keys exported")
		after.says("import --db 7 "+file, "2 unchanged")
	})
}

func TestImportKeepsOrOverwritesAnotherCollection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := kvtest.New(t, singleNode(1))
		o, c := operatorOf(t, cluster), cluster.Client()
		runCommands(t, c,
			withElements("RPUSH large", 5000, "#"), // more than one digest covers
			withElements("SADD same", severalParts, "#"),
			[]string{"SET", "string", "1"},
			[]string{"HSET", "hash", "a", "1"},
			[]string{"SADD", "set", "a"},
		)
		want := contentOf(t, c)
		file := filepath.Join(t.TempDir(), "all.jsonl")
		o.run("export", file)

		runCommands(t, c,
			[]string{"LSET", "large", "4999", "changed"},
			[]string{"DEL", "string"}, []string{"SADD", "string", "1"},
			[]string{"HSET", "hash", "a", "2"},
			[]string{"SET", "set", "a"},
		)
		changed := contentOf(t, c)
		o.refused("a different value or expiration for 4 keys", "import", file)
		o.says("import --overwrite --dry-run "+file, "4 keys would be imported")
		wantContent(t, "kept", c, changed)
		o.says("import --overwrite "+file, "(4 overwritten), 1 unchanged")
		wantContent(t, "overwritten", c, want)

		text, err := os.ReadFile(file)
		must(t, "read the export", err)
		lines := slices.Collect(strings.Lines(string(text)))
		cut := o.try(t.Context(), strings.Join(lines[:len(lines)-1], ""), "import", "-", "--overwrite")
		if cut.code == session.ExitOK || !strings.Contains(cut.stderr, "nothing was written") || !strings.Contains(cut.stderr, "truncated") {
			t.Errorf("without the last line: %+v", cut)
		}
	})
}

func TestInterruptedImportLeavesNoPartOfACollection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := kvtest.New(t, singleNode(1))
		delayClients(cluster)
		o, c := operatorOf(t, cluster), cluster.Client()
		runCommands(t, c, []string{"RPUSH", "jobs", "old"})
		const length = severalParts
		rows := "key,type,content\n" + strings.Repeat("jobs,list,new\n", length)

		interruptions := 0
		for limit := 10 * time.Millisecond; ; limit += 5 * time.Millisecond {
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			got := o.try(ctx, rows, "import", "-", "--overwrite")
			cancel()
			found := runCommands(t, c, []string{"LLEN", "jobs"})[0].Text
			if found != strconv.Itoa(length) && (found != "1" || got.code == session.ExitOK) {
				t.Fatalf("after %v the list has %s elements: %+v", limit, found, got)
			}
			if got.code == session.ExitOK {
				break
			}
			if strings.Contains(got.stderr, "the import is incomplete") {
				interruptions++
			}
		}
		if interruptions < 2 {
			t.Errorf("the writing was interrupted only %d times", interruptions)
		}
	})
}

// The bucket refuses one upload in each run, also while the collection is assembled.
func TestInterruptedBackupOfCollectionsContinues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := kvtest.New(t, singleNode(1))
		c := cluster.Client()
		runCommands(t, c, withElements("RPUSH jobs", 200, "#"))
		want := contentOf(t, c)

		var uploadsLeft atomic.Int64
		bucket := gofakes3.New(s3mem.New(), gofakes3.WithAutoBucket(true)).Server()
		server := newServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPut && uploadsLeft.Add(-1) < 0 {
				refuseAsS3(w, http.StatusForbidden, "AccessDenied")
				return
			}
			if r.Method == http.MethodPut {
				<-time.After(time.Second) // after a quicker upload, kvctl would skip a write of the manifest
			}
			bucket.ServeHTTP(w, r)
		}))
		server.Start()
		o := operatorOf(t, cluster, "AWS_ENDPOINT_URL="+server.URL, "AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=secret", "AWS_EC2_METADATA_DISABLED=true")

		for allowed := int64(2); ; allowed++ {
			place := fmt.Sprint("s3://backups/", allowed)
			uploadsLeft.Store(allowed)
			if o.try(t.Context(), "", "backup", place).code == session.ExitOK {
				if allowed < 5 {
					t.Errorf("the backup took only %d uploads", allowed)
				}
				return
			}
			o.refused("the backup was interrupted", "backup", "verify", place)
			uploadsLeft.Store(100)
			o.run("backup", place, "--continue")
			deleteEverything(t, c)
			o.run("restore", place)
			wantContent(t, place, c, want)
		}
	})
}

// Jobs move between queues in different partitions, so each is in exactly one at any cut.
func TestBackupAndExportHaveEachJobOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const queues, jobsEach = 4, 200
		from, to := kvtest.New(t, singleNode(8)), kvtest.New(t, singleNode(1))
		c := from.Client()
		queue := func(i int) string { return fmt.Sprint("queue/", i%queues) }
		for i := range queues {
			runCommands(t, c, withElements("RPUSH "+queue(i), jobsEach, fmt.Sprint("a-job-with-a-long-name-", i, "-#")))
		}
		delayClients(from)
		load, stop := context.WithCancel(t.Context())
		var moving sync.WaitGroup
		defer moving.Wait()
		defer stop()
		var moves atomic.Int64
		moving.Go(func() {
			for i := 0; load.Err() == nil; i++ {
				if _, err := c.Commands(load, slices.Repeat([][]string{{"RPOPLPUSH", queue(i), queue(i + 1)}}, 30)...); err == nil {
					moves.Add(1)
				}
			}
		})
		await.True(t, "jobs move", func() bool { return moves.Load() > 0 })

		dir, file := t.TempDir(), filepath.Join(t.TempDir(), "all.csv")
		began := moves.Load()
		operatorOf(t, from).run("backup", dir)
		operatorOf(t, from).run("export", file)
		if moves.Load() < began+2*queues {
			t.Fatal("hardly any jobs have moved")
		}
		stop()
		restored := to.Client()
		for _, command := range [][]string{{"restore", dir}, {"import", file}} {
			operatorOf(t, to).run(command...)
			var jobs []string
			for i := range queues {
				jobs = append(jobs, runCommands(t, restored, []string{"LRANGE", queue(i), "0", "-1"})[0].Strings()...)
			}
			slices.Sort(jobs)
			if all, distinct := len(jobs), len(slices.Compact(jobs)); all != queues*jobsEach || distinct != all {
				t.Errorf("%s: %d jobs, of which %d are distinct", command[0], all, distinct)
			}
			deleteEverything(t, restored)
		}
	})
}

func TestScansShowTheTypeOfACollectionAndNoValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := kvtest.New(t, singleNode(1))
		runCommands(t, cluster.Client(), withElements("RPUSH jobs", 200, "#"))
		o := operatorOf(t, cluster)
		for _, query := range []string{"", "sorted=true", "partition=0&values=false", "partition=0&stream=true"} {
			status, answer := o.request(http.MethodGet, kvwire.PathScan+"?"+query, "")
			if status != http.StatusOK || strings.Count(answer, `"key":"jobs"`) != 1 || !strings.Contains(answer, `"type":"list"`) || strings.Contains(answer, "value") {
				t.Errorf("%s: %d %s", query, status, answer)
			}
		}
		// An earlier release makes a backup with these requests.
		_, answer := o.request(http.MethodPost, kvwire.PathChanges, `{"logs":[{"partition":0}]}`)
		var ends api.ChangesAnswer
		must(t, "read the end of the log", json.Unmarshal([]byte(answer), &ends))
		runCommands(t, cluster.Client(), []string{"LPOP", "jobs"})
		body, err := json.Marshal(api.ChangesRequest{Logs: []api.LogRange{{After: ends.Logs[0].Reached}}})
		must(t, "encode", err)
		if status, answer := o.request(http.MethodPost, kvwire.PathChanges, string(body)); status != http.StatusConflict {
			t.Errorf("%d %s", status, answer)
		}
		if status, answer := o.request(http.MethodGet, kvwire.PathScan+"?partition=0", ""); status != http.StatusConflict {
			t.Errorf("%d %s", status, answer)
		}
	})
}
