package main

import (
	"encoding/json"
	"net/http"
	"regexp"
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

func TestEventsFoldAndSayWhereTheirRecordBegins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		history := api.History{Node: "n1", Cluster: true, EventsSince: time.Now().Add(-20 * time.Minute)}
		for i, text := range []string{"n2 is down", "n1 took over 1 partition from n2", "n2 is back", "n1 took over 4 partitions from n2", "n2 is down"} {
			history.Events = append(history.Events, api.Event{Time: time.Now().Add(time.Duration(i-10) * time.Minute), Text: text})
		}
		node := serve(t, func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(history) })
		got := kvctlRun(t, "", "events", "--endpoints", node)
		want := regexp.MustCompile(`^TIME.*\n.* 8m0s +n2 is back\n.* 7m0s +n1 took over 5 partitions from n2 \(2 steps since [\d:]+\)\n.* 6m0s +n2 is down \(2 times since [\d:]+\)\n$`)
		if !want.MatchString(got.stdout) || !strings.Contains(got.stderr, "20m0s ago. Earlier events are unknown") {
			t.Errorf("kvctl events: %+v", got)
		}
		got = kvctlRun(t, "", "events", "--endpoints", node, "-o", "json")
		if strings.Count(got.stdout, `"text"`) != len(history.Events) || !strings.Contains(got.stdout, `"events_since"`) {
			t.Errorf("kvctl events -o json: %+v", got)
		}
	})
}
