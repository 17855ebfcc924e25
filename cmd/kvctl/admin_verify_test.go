package main

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestVerifyWaitsOnceForAllUnavailablePartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		addr := containersBut(t, map[string]http.HandlerFunc{
			kvwire.PathPartitionStates:          reply(twoBlocked),
			"/v1/partitions/partition-0/verify": func(w http.ResponseWriter, _ *http.Request) { refuse(w, api.ErrUnavailable) },
		})
		got := kvctlRun(t, "", "--endpoints", addr, "--timeout", "3s", "partition", "verify", "--all")
		if got.code != session.ExitUnavailable || !strings.Contains(got.stdout, "partition-1 is unavailable: no room") || strings.Count(got.stdout, " ok ") != 1 {
			t.Errorf("%+v", got)
		}
		if !strings.Contains(got.stderr, "2 partitions have failed") {
			t.Errorf("the error does not count the partitions: %s", got.stderr)
		}
	})
}

func TestVerifyLeavesANodeThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked atomic.Bool
		addr := containersBut(t, map[string]http.HandlerFunc{
			"/cluster": reply(`{"leader":"n1","nodes":[{"id":"n2","alive":false}]}`),
			"/v1/partitions/partition-0/verify": func(w http.ResponseWriter, r *http.Request) {
				if !asked.Swap(true) {
					<-r.Context().Done()
				}
				io.WriteString(w, `{"ok":true}`)
			},
		})
		if got := kvctlRun(t, "", "--endpoints", addr, "--timeout", "3s", "partition", "verify", "partition-0"); got.code != session.ExitOK {
			t.Errorf("%+v", got)
		}
	})
}
