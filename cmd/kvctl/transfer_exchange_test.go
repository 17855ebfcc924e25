package main

import (
	"context"
	"encoding/csv"
	"encoding/json"
	"fmt"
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

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// TestImportAndExport moves keys in and out as a user that is limited to two prefixes.
func TestImportAndExport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		joinToken := identity.NewToken()
		cluster := kvtest.New(t, secure(singleNode(4), joinToken))
		owner := operatorOf(t, cluster, "JOIN_TOKEN="+joinToken)
		token := owner.createUser("app", "--role", "read-write", "--prefix", "app/", "--prefix", "lock/")
		user, c := operatorOf(t, cluster, "KVCTL_TOKEN="+token), cluster.ClientWith(client.Config{Token: token})
		expect := func(code int, want, stdin string, args ...string) {
			t.Helper()
			if got := user.try(ctx, stdin, args...); got.code != code || !strings.Contains(got.stdout+got.stderr, want) {
				t.Fatalf("kvctl %q: %+v, want exit code %d and %q", args, got, code, want)
			}
		}
		get := func(key, want string) client.Value {
			t.Helper()
			v, err := c.Get(ctx, key)
			if err != nil || string(v.Data) != want {
				t.Fatalf("%q is %.50q, %v; want %q", key, v.Data, err, want)
			}
			return v
		}

		const header = "key,value,ttl,expires\n"
		const half = header + "app/a,first\napp/a,=1\napp/b,\"\x00\r\n\",1h\n"
		const whole = half + "app/c,\napp/d,1,,1999-01-01T00:00:00Z\n"
		expect(session.ExitAuthentication, `nothing was written: key "other" (line 8)`, whole+"other,1\n", "import", "-")
		expect(session.ExitOK, "3 keys would be imported", whole, "import", "-", "--dry-run")
		expect(session.ExitOK, "2 keys imported, 1 replaced", half, "import", "-")
		expect(session.ExitOK, "1 key imported, 2 unchanged, 1 expired", whole, "import", "-")
		expect(session.ExitNotFound, `"app/a" (line 2)`, header+"app/a,2\n", "import", "-")
		before := get("app/a", "=1")

		expect(session.ExitAuthentication, "--prefix", "", "export")
		for _, name := range []string{"all.csv", "all.jsonl"} {
			file := filepath.Join(t.TempDir(), name)
			expect(session.ExitOK, "3 keys exported", "", "export", "--prefix", "app/", file)
			must(t, "delete", c.Delete(ctx, "app/b"))
			expect(session.ExitOK, "1 key imported, 2 unchanged", "", "import", file, "--overwrite")
			if ttl := get("app/b", "\x00\r\n").TTL; ttl.Round(10*time.Minute) != time.Hour {
				t.Errorf("%s: the value expires in %v", name, ttl)
			}
		}
		if after := get("app/a", "=1"); after.Version != before.Version {
			t.Error("an equal value was written again")
		}

		owner.request(http.MethodPost, kvwire.PathLocks+"job?ttl=1h", "")
		expect(session.ExitOK, "\"lock/job\"\n0 keys exported", "", "export", "--prefix", "lock/")
		owner.run("set", "lock/counter", "5", "--ttl", "1h")
		owner.says("export --prefix lock/", `"key":"lock/counter"`)
		owner.run("del", "lock/counter")
		expect(session.ExitOK, "0 keys imported, 1 skipped", header+"lock/job,1\n", "import", "-", "--overwrite", "--allow-partial")

		// The stored values of this batch fit only into the answer of a large request.
		var small strings.Builder
		for i := range 5 {
			key := fmt.Sprintf("app/{large}%d", i)
			_, err := c.Set(ctx, key, make([]byte, 1<<20-1))
			must(t, "set", err)
			fmt.Fprintln(&small, key+",small")
		}
		expect(session.ExitOK, "(5 overwritten)", header+small.String(), "import", "-", "--overwrite")
		get("app/{large}4", "small")
	})
}

// TestExportKeepsTheTotalOfTransfers exports accounts in two databases, beside transfers between partitions.
func TestExportKeepsTheTotalOfTransfers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const accounts = 40
		ctx := t.Context()
		c := kvtest.New(t, singleNode(16))
		delayClients(c)
		load, stop := context.WithCancel(ctx)
		var transferring sync.WaitGroup
		defer transferring.Wait()
		defer stop()
		var transfers [2]atomic.Int64
		for i, database := range []int{0, 7} {
			bank := c.Client().Database(database)
			transferring.Go(func() {
				account := func(i int) []byte { return fmt.Appendf(nil, "account/%d", i%accounts) }
				for n := 0; load.Err() == nil; n++ {
					_, err := bank.Batch(load,
						api.Command{Op: api.OpIncrement, Key: account(n), Delta: int64(-1 - n)},
						api.Command{Op: api.OpIncrement, Key: account(n + 1 + n%7), Delta: int64(1 + n)},
						api.Command{Op: api.OpSet, Key: []byte("other"), Value: []byte("0")})
					if err == nil {
						transfers[i].Add(1)
					}
				}
			})
		}
		await.True(t, "all accounts exist", func() bool { return min(transfers[0].Load(), transfers[1].Load()) >= 2*accounts })

		for arguments, want := range map[string]int{
			"all.jsonl":                          2*accounts + 2,
			"all.csv":                            2*accounts + 2,
			"some.jsonl --prefix account/":       2 * accounts,
			"one.csv --db 7":                     accounts + 1,
			"few.jsonl --db 0 --prefix account/": accounts,
		} {
			args := strings.Fields(arguments)
			file := filepath.Join(t.TempDir(), args[0])
			said := operatorOf(t, c).run(append([]string{"export", file}, args[1:]...)...)
			values := exportedValues(t, file)
			total := 0
			for _, value := range values {
				balance, err := strconv.Atoi(value)
				must(t, "read a balance", err)
				total += balance
			}
			if len(values) != want || total != 0 || strings.Contains(said, "partial transactions") {
				t.Errorf("%s: %d keys with a total of %d, want %d and 0\n%s", arguments, len(values), total, want, said)
			}
		}
	})
}

// exportedValues returns the values in a file with CSV or JSON Lines, as they are written there.
func exportedValues(t *testing.T, file string) (values []string) {
	content, err := os.ReadFile(file)
	must(t, "read the export", err)
	if filepath.Ext(file) == ".csv" {
		rows, err := csv.NewReader(strings.NewReader(string(content))).ReadAll()
		must(t, "read CSV", err)
		column := slices.Index(rows[0], "value")
		for _, row := range rows[1:] {
			values = append(values, row[column])
		}
		return values
	}
	for line := range strings.Lines(string(content)) {
		var row struct{ Value string }
		must(t, "read JSON", json.Unmarshal([]byte(line), &row))
		values = append(values, row.Value)
	}
	return values
}
