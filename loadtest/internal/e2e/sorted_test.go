package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// orderedKey returns the i-th of n keys. Its tag spreads neighbours over the partitions, and lets a
// batch write many keys.
func orderedKey(prefix string, i, n int) string {
	return fmt.Sprintf("%s%07d{%d}", prefix, i, i%tagsOf(n))
}

func tagsOf(keys int) int { return min(max(keys/4, 1), 2048) }

// setOrdered stores n ordered keys, at most two million.
func setOrdered(t *testing.T, ctx context.Context, cl *client.Client, prefix string, n int, value []byte, ttl time.Duration) {
	t.Helper()
	var writers errgroup.Group
	writers.SetLimit(16)
	for tag := range tagsOf(n) {
		writers.Go(func() error {
			var sets []api.Command
			for i := tag; i < n; i += tagsOf(n) {
				sets = append(sets, api.Command{Op: api.OpSet, Key: []byte(orderedKey(prefix, i, n)), Value: value, TTL: ttl.Milliseconds()})
			}
			for { // the storage of a slow machine can hold writes back for long
				_, err := cl.Batch(ctx, sets...)
				if ctx.Err() != nil || !errors.Is(err, api.ErrUnavailable) && !errors.Is(err, api.ErrOutcomeUnknown) {
					return err
				}
			}
		})
	}
	must(t, "set", writers.Wait())
}

func scanned(t *testing.T, ctx context.Context, cl *client.Client, prefix string, o client.ScanOptions) (keys []string) {
	t.Helper()
	for item, err := range cl.Scan(ctx, prefix, o) {
		must(t, "scan", err)
		keys = append(keys, item.Key)
	}
	return keys
}

func TestKeysInOrder(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	ctx := within(t, 3*time.Minute)
	c, joinToken := startSecure(t, ctx, kvnode)
	run := func(args ...string) (string, int) {
		cmd := exec.CommandContext(ctx, kvctl, append(args, "--timeout", "1m")...)
		cmd.Env = []string{"KVCTL_ENDPOINTS=" + c.Nodes()[0].HTTPAddr, "JOIN_TOKEN=" + joinToken}
		out, _ := cmd.Output() // the exit code tells
		return strings.TrimSpace(string(out)), cmd.ProcessState.ExitCode()
	}
	cl, err := client.New(client.Config{Endpoints: c.Endpoints(), JoinToken: joinToken, Timeout: time.Minute})
	must(t, "client", err)
	t.Cleanup(cl.Close)
	const n = 1500
	key := func(i int) string { return orderedKey("app/", i, n) }
	setOrdered(t, ctx, cl, "app/", n, []byte("v"), 0)
	for _, other := range []string{"app", "app0", "b\x00", "b\xff", "b\xff\xff", "c"} {
		_, err := cl.Set(ctx, other, nil)
		must(t, "set", err)
	}

	t.Run("kvctl", func(t *testing.T) {
		for args, want := range map[string]string{
			"scan --sorted --limit 3":                  "app\n" + key(0) + "\n" + key(1),
			"scan app/ --reverse --limit 1":            key(n - 1),
			"scan --start app0 --end c":                "app0\n" + `"b\x00"` + "\n" + `"b\xff"` + "\n" + `"b\xff\xff"`,
			"count":                                    "1506",
			"count app/ --end app/0000010":             "10",
			"del --prefix app/ --dry-run":              "1500",
			"del --start nothing/a --end nothing/b":    "0",
			"del --prefix=":                            "",
			"del --start app/":                         "",
			"del --prefix app/ --end=":                 "",
			"del --prefix app/ --start --dry-run":      "",
			"del --prefix app/ c":                      "",
			"del c --dry-run":                          "",
			"scan --reverse --start app/1 --end app/0": "",
		} {
			if got, code := run(strings.Fields(args)...); got != want || (code == 2) != (want == "") {
				t.Errorf("kvctl %s: exit code %d, %q, want %q", args, code, got, want)
			}
		}
	})

	t.Run("HTTP and rights", func(t *testing.T) {
		writer, _ := run("user", "create", "app", "--prefix", "app/", "--prefix", "b")
		reader, _ := run("user", "create", "view", "--role", "read-only")
		app, view := callerOf(t, c.Nodes()[0], identity.Login{Token: writer}), callerOf(t, c.Nodes()[0], identity.Login{Token: reader})
		var page api.ScanAnswer
		_, body := view.do("GET", "/v1/scan?sorted=true&limit=2", "")
		must(t, body, json.Unmarshal([]byte(body), &page))
		for _, tc := range []struct {
			by      *caller
			request string
			status  int
			want    string
		}{
			{view, "GET /v1/scan?limit=1&cursor=" + page.Cursor, 200, key(1)},
			{view, "GET /v1/scan?start=c", 200, `{"key":"c","value":""`},
			{app, "GET /v1/scan?cursor=" + page.Cursor, 403, "may only use"},
			{app, "GET /v1/scan?start=app/0000007&end=app0&limit=1", 200, key(7)},
			{app, "GET /v1/scan?start=app/&end=app1", 403, "may only use"},
			{app, "GET /v1/count?start=app/", 403, "may only use"},
			{app, "GET /v1/count?prefix_base64=Yv8", 200, `{"count":2}`},
			{app, "GET /v1/count?prefix=b&end=b%FF", 200, `{"count":1}`},
			{app, "DELETE /v1/keys?prefix=app", 403, "may only use"},
			{view, "DELETE /v1/keys?prefix=app/&dry_run=true", 403, "read-write"},
			{app, "DELETE /v1/keys", 400, "prefix"},
			{app, "DELETE /v1/keys?prefix=", 400, "empty"},
			{app, "DELETE /v1/keys?prefix=app/&end=", 400, "empty"},
			{app, "DELETE /v1/keys?prefix_base64==", 400, "base64"},
			{app, "DELETE /v1/keys?prefix=app/&dryrun=true", 400, "dry_run"},
			{app, "DELETE /v1/keys?prefix=app/&dry_run=1", 400, "neither true nor false"},
			{app, "DELETE /v1/keys?cursor=" + page.Cursor, 400, "prefix"},
			{app, "DELETE /v1/keys?prefix=app/&cursor=" + page.Cursor, 400, "another prefix"},
			{app, "DELETE /v1/keys?prefix=app/&dry_run=true", 200, `{"matched":1500,"deleted":0}`},
			{app, "DELETE /v1/keys?prefix=b&limit=2", 200, `{"matched":2,"deleted":2,"cursor":`},
			{app, "DELETE /v1/keys?prefix=b", 200, `{"matched":1,"deleted":1}`},
		} {
			method, path, _ := strings.Cut(tc.request, " ")
			if status, got := tc.by.do(method, path, ""); status != tc.status || !strings.Contains(got, tc.want) {
				t.Errorf("%s: %d %s, want %d with %s", tc.request, status, got, tc.status, tc.want)
			}
		}
		status, got := app.do("GET", "/v1/scan?prefix=app/&reverse=true&stream=true&values=false&limit=1100", "")
		if lines := strings.Split(strings.TrimSpace(got), "\n"); status != http.StatusOK || len(lines) != 1100 || !strings.Contains(lines[1099], key(n-1100)) {
			t.Errorf("a stream of 1100 keys: status %d, %d lines", status, len(lines))
		}
	})

	t.Run("a scan survives a crash, and a watch sees the deletions", func(t *testing.T) {
		i := 0
		for item, err := range cl.Scan(ctx, "app/", client.ScanOptions{Sorted: true, PageItems: 100}) {
			if err != nil || item.Key != key(i) {
				t.Fatalf("key %d is %q, %v", i, item.Key, err)
			}
			if i++; i == n/2 {
				must(t, "kill", c.Kill9(ctx, 2))
			}
		}
		if i != n {
			t.Fatalf("%d of %d keys", i, n)
		}
		next, stop := iter.Pull2(cl.Watch(ctx, "app/", ""))
		defer stop()
		_, err, _ := next()
		must(t, "watch", err)
		until(t, ctx, "a deletion is complete", func() bool { // the dead node may still count as a replica
			_, err = cl.DeleteRange(ctx, client.Range{Prefix: "app/"}, client.DeleteRangeOptions{})
			return !errors.Is(err, api.ErrOutcomeUnknown)
		})
		must(t, "delete", err)
		deleted := map[string]bool{}
		for len(deleted) < n {
			event, err, _ := next()
			must(t, "watch", err)
			for _, change := range event.Changes {
				deleted[change.Key] = change.Deleted
			}
		}
		if left := scanned(t, ctx, cl, "", client.ScanOptions{Reverse: true}); !slices.Equal(left, []string{"c", "app0", "app"}) || !deleted[key(0)] {
			t.Errorf("left: %q", left)
		}
	})
}
