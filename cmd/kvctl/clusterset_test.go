package main

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestClusterSet(t *testing.T) {
	const (
		usual   = `"protocol":2,"config":{"replication_factor":3,"min_in_sync":2}`
		single  = `"protocol":2,"config":{"replication_factor":1,"min_in_sync":1}`
		growing = `"protocol":2,"config":{"replication_factor":3,"min_in_sync":1,"pending_min_in_sync":2}`
		old     = `"protocol":1,"config":{"replication_factor":3,"min_in_sync":2}`
	)
	for _, test := range []struct {
		cluster, args string
		code          int
		says, sends   string
	}{
		{usual, "", exitUsage, "nothing to set", ""},
		{usual, "--min-in-sync 0", exitUsage, "use 1 or more", ""},
		{usual, "--min-in-sync 4", exitUsage, "use at most 3", ""},
		{usual, "--replication-factor 1 --yes", exitUsage, "add --min-in-sync 1", ""},
		{usual, "--replication-factor 4 --min-in-sync 1 --yes", exitError, "the cluster has 3", ""},
		{usual, "--min-in-sync 1", exitUsage, "on one disk alone", ""},
		{usual, "--replication-factor 2", exitUsage, "add --yes", ""},
		{usual, "--min-in-sync 3 --dry-run", exitOK, "any one of its copies", ""},
		{usual, "--min-in-sync 3", exitOK, "any one of its copies", `{"min_in_sync":3}`},
		{usual, "--replication-factor 1 --min-in-sync 1 --yes", exitOK, "only one copy", `{"min_in_sync":1}{"replication_factor":1}`},
		{single, "--replication-factor 3 --min-in-sync 2", exitOK, "3 times the disk space", `{"replication_factor":3}{"min_in_sync":2}`},
		{single, "--replication-factor 2", exitOK, "kvctl migration resume", `{"replication_factor":2}`},
		{growing, "--min-in-sync 1", exitUsage, "add --yes", ""},
		{growing, "--replication-factor 1 --yes", exitOK, "only one copy", `{"replication_factor":1}`},
		{old, "--replication-factor 2 --min-in-sync 1 --yes", exitError, "upgrade", ""},
		{old, "--replication-factor 2 --min-in-sync 2 --yes", exitOK, "copies are deleted", `{"replication_factor":2}`},
	} {
		t.Run(test.args, func(t *testing.T) {
			bodies := make(chan []byte, 2)
			addr := serve(t, func(w http.ResponseWriter, r *http.Request) {
				switch r.URL.Path {
				case "/cluster":
					fmt.Fprintf(w, `{%s,"nodes":[{"alive":true},{"alive":true},{"alive":true},{}]}`, test.cluster)
				case "/moves":
					fmt.Fprint(w, `{"paused":true}`)
				default:
					body, _ := io.ReadAll(r.Body)
					bodies <- body
				}
			})
			got := kvctlRun(t, "", strings.Fields("--endpoints "+addr+" cluster set "+test.args)...)
			sent := ""
			for len(bodies) > 0 {
				sent += string(<-bodies)
			}
			if got.code != test.code || !strings.Contains(got.stdout+got.stderr, test.says) || sent != test.sends {
				t.Errorf("got %+v and sent %s, want %+v", got, sent, test)
			}
		})
	}
}
