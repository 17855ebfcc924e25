package main

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
)

func TestClusterSet(t *testing.T) {
	const (
		usual   = `"config":{"replication_factor":3,"min_in_sync":2}`
		single  = `"config":{"replication_factor":1,"min_in_sync":1}`
		growing = `"config":{"replication_factor":3,"min_in_sync":1,"pending_min_in_sync":2}`
	)
	for _, test := range []struct {
		cluster, args string
		code          int
		says, sends   string
	}{
		{usual, "", session.ExitUsage, "nothing to set", ""},
		{usual, "--min-in-sync 0", session.ExitUsage, "use 1 or more", ""},
		{usual, "--min-in-sync 4", session.ExitUsage, "use at most 3", ""},
		{usual, "--replication-factor 1 --yes", session.ExitUsage, "add --min-in-sync 1", ""},
		{usual, "--replication-factor 4 --min-in-sync 1 --yes", session.ExitError, "the cluster has 3", ""},
		{usual, "--min-in-sync 1", session.ExitUsage, "on one disk alone", ""},
		{usual, "--replication-factor 2", session.ExitUsage, "add --yes", ""},
		{usual, "--min-in-sync 3 --dry-run", session.ExitOK, "any one of its copies", ""},
		{usual, "--min-in-sync 3", session.ExitOK, "any one of its copies", `{"min_in_sync":3}`},
		{usual, "--replication-factor 1 --min-in-sync 1 --yes", session.ExitOK, "only one copy", `{"min_in_sync":1}{"replication_factor":1}`},
		{single, "--replication-factor 3 --min-in-sync 2", session.ExitOK, "3 times the disk space", `{"replication_factor":3}{"min_in_sync":2}`},
		{single, "--replication-factor 2", session.ExitOK, "kvctl migration resume", `{"replication_factor":2}`},
		{growing, "--min-in-sync 1", session.ExitUsage, "add --yes", ""},
		{growing, "--replication-factor 1 --yes", session.ExitOK, "only one copy", `{"replication_factor":1}`},
		{usual, "--replication-factor 2 --yes", session.ExitOK, "copies are deleted", `{"replication_factor":2}`},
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
