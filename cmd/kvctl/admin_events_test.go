package main

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		withoutMap := serve(t, reply(`{"node":"n0","events":[]}`))
		withMap := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			json.NewEncoder(w).Encode(api.History{Node: "n1", Cluster: true, Missing: []string{"n2"}, Events: []api.Event{
				{Time: time.Now().Add(-30 * time.Minute), Text: "n2 has joined"},
				{Time: time.Now().Add(-5 * time.Minute), Text: "n2 is down"},
				{Time: time.Now().Add(-time.Minute), Text: "two\nlines"},
			}})
		})
		for _, tc := range []struct {
			flags       string
			code, lines int
			says        string
		}{
			{"", session.ExitOK, 4, "30m0s   n2 has joined"},
			{"--since 10m", session.ExitOK, 3, "No response from n2"},
			{"--since 1d", session.ExitOK, 4, "only the events of the last hour"},
			{"--since 1s", session.ExitOK, 1, "No events."},
			{"--limit 1", session.ExitOK, 2, `"two\nlines"`},
			{"--since 1s -o json", session.ExitOK, 1, `{"events":[],"missing":["n2"]}`},
			{"--limit 2 -o json", session.ExitOK, 1, `"text":"n2 is down"`},
			{"--limit 0", session.ExitUsage, 0, "--limit is 0"},
			{"--since=-1m", session.ExitUsage, 0, "--since"},
		} {
			got := kvctlRun(t, "", strings.Fields("events --endpoints "+withoutMap+","+withMap+" "+tc.flags)...)
			if got.code != tc.code || strings.Count(got.stdout, "\n") != tc.lines || !strings.Contains(got.stdout+got.stderr, tc.says) {
				t.Errorf("kvctl events %s: %+v", tc.flags, got)
			}
		}
		if got := kvctlRun(t, "", "events", "--endpoints", withoutMap); !strings.Contains(got.stderr, "only the events that n0 has seen") {
			t.Errorf("with a node that has no map: %+v", got)
		}
	})
}
