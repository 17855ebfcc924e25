package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

func TestASecondPrefixOrBoundIsRefused(t *testing.T) {
	addr := serve(t, func(_ http.ResponseWriter, r *http.Request) { t.Errorf("request for %s", r.URL) })
	for _, args := range []string{
		"del --prefix a/ --prefix b/",
		"del --prefix= --prefix b/",
		"del --start a --end b --start x --end y",
		"del --prefix log/ --end log/2 --end log/9",
		"count --start a --start b",
		"scan --end a --end b",
		"export --prefix a/ --prefix b/",
	} {
		got := kvctlRun(t, "", append(strings.Fields(args), "--endpoints", addr)...)
		if got.code != session.ExitUsage || !strings.Contains(got.stderr, "only once") {
			t.Errorf("%s: %+v, want a usage error", args, got)
		}
	}
}

const orderedKeys = 1500

func orderedKey(i int) string { return fmt.Sprintf("app/%07d", i) }

func TestKeysInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		joinToken := identity.NewToken()
		c := kvtest.New(t, secure(threeNodes(4), joinToken))
		cl := c.ClientWith(client.Config{JoinToken: joinToken})
		var sets []api.Command
		for i := range orderedKeys {
			sets = append(sets, api.Command{Op: api.OpSet, Key: []byte(orderedKey(i)), Value: []byte("v")})
		}
		for batch := range slices.Chunk(sets, 100) {
			_, err := cl.Batch(t.Context(), batch...)
			must(t, "set", err)
		}
		for _, other := range []string{"app", "app0", "b\x00", "b\xff", "b\xff\xff", "c"} {
			_, err := cl.Set(t.Context(), other, nil)
			must(t, "set", err)
		}
		owner := operatorOf(t, c, "JOIN_TOKEN="+joinToken)
		checkRangesOfKvctl(t, owner)
		checkRangesOfUsers(t, owner)
		checkScanSurvivesACrash(t, c, cl)
		checkWatchSeesTheDeletionOfARange(t, cl)
	})
}

func checkRangesOfKvctl(t *testing.T, owner operator) {
	for args, want := range map[string]string{
		"scan --sorted --limit 3":                  "app\n" + orderedKey(0) + "\n" + orderedKey(1),
		"scan app/ --reverse --limit 1":            orderedKey(orderedKeys - 1),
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
		got := owner.try(t.Context(), "", strings.Fields(args)...)
		if strings.TrimSpace(got.stdout) != want || (got.code == session.ExitUsage) != (want == "") {
			t.Errorf("kvctl %s: %+v, want %q", args, got, want)
		}
	}
}

func checkRangesOfUsers(t *testing.T, owner operator) {
	app := operatorOf(t, owner.cluster, "KVCTL_TOKEN="+owner.createUser("app", "--prefix", "app/", "--prefix", "b"))
	view := operatorOf(t, owner.cluster, "KVCTL_TOKEN="+owner.createUser("view", "--role", "read-only"))
	var page api.ScanAnswer
	_, body := view.request("GET", "/v1/scan?sorted=true&limit=2", "")
	must(t, body, json.Unmarshal([]byte(body), &page))
	for _, tc := range []struct {
		by      operator
		request string
		status  int
		want    string
	}{
		{view, "GET /v1/scan?limit=1&cursor=" + page.Cursor, 200, orderedKey(1)},
		{view, "GET /v1/scan?start=c", 200, `{"key":"c","value":""`},
		{app, "GET /v1/scan?cursor=" + page.Cursor, 403, "may only use"},
		{app, "GET /v1/scan?start=app/0000007&end=app0&limit=1", 200, orderedKey(7)},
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
		if status, got := tc.by.request(method, path, ""); status != tc.status || !strings.Contains(got, tc.want) {
			t.Errorf("%s: %d %s, want %d with %s", tc.request, status, got, tc.status, tc.want)
		}
	}
	status, got := app.request("GET", "/v1/scan?prefix=app/&reverse=true&stream=true&values=false&limit=1100", "")
	if lines := strings.Split(strings.TrimSpace(got), "\n"); status != http.StatusOK || len(lines) != 1100 || !strings.Contains(lines[1099], orderedKey(orderedKeys-1100)) {
		t.Errorf("a stream of 1100 keys: status %d, %d lines", status, len(lines))
	}
}

func checkScanSurvivesACrash(t *testing.T, c *kvtest.Cluster, cl *client.Client) {
	ctx := t.Context()
	i := 0
	for item, err := range cl.Scan(ctx, "app/", client.ScanOptions{Sorted: true, PageItems: 100}) {
		if err != nil || item.Key != orderedKey(i) {
			t.Fatalf("key %d is %q, %v", i, item.Key, err)
		}
		i++
		if i == orderedKeys/2 {
			c.Kill("node-3")
		}
	}
	if i != orderedKeys {
		t.Fatalf("%d of %d keys", i, orderedKeys)
	}
}

func checkWatchSeesTheDeletionOfARange(t *testing.T, cl *client.Client) {
	ctx := t.Context()
	next, stop := iter.Pull2(cl.Watch(ctx, "app/", ""))
	defer stop()
	_, err, _ := next()
	must(t, "watch", err)
	await.True(t, "a deletion is complete", func() bool { // the dead node may still count as a replica
		_, err = cl.DeleteRange(ctx, client.Range{Prefix: "app/"}, client.DeleteRangeOptions{})
		return !errors.Is(err, api.ErrOutcomeUnknown)
	})
	must(t, "delete", err)
	deleted := map[string]bool{}
	for len(deleted) < orderedKeys {
		event, err, _ := next()
		must(t, "watch", err)
		for _, change := range event.Changes {
			deleted[change.Key] = change.Deleted
		}
	}
	var left []string
	for item, err := range cl.Scan(ctx, "", client.ScanOptions{Reverse: true}) {
		must(t, "scan", err)
		left = append(left, item.Key)
	}
	if !slices.Equal(left, []string{"c", "app0", "app"}) || !deleted[orderedKey(0)] {
		t.Errorf("left: %q", left)
	}
}
