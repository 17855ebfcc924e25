package main

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestCompletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const token = "the-token-of-the-cluster"
		c := kvtest.New(t, secure(threeNodes(2), token))
		o := operatorOf(t, c, "JOIN_TOKEN="+token)
		check := func(typed, want string) {
			t.Helper()
			began := time.Now()
			got := o.try(t.Context(), "", strings.Split("__complete "+typed, " ")...)
			if offered := strings.Join(strings.Fields(got.stdout), " "); offered != want || strings.Contains(got.stderr, "kvctl") {
				t.Errorf("kvctl %s<tab>: %+v, want %q", typed, got, want)
			}
			if took := time.Since(began); took > time.Second {
				t.Errorf("kvctl %s<tab> took %v", typed, took)
			}
		}
		const nodes = "node-1 node-2 node-3 :4"
		for typed, want := range map[string]string{
			"node drain ":                         nodes,
			"node weight node-2":                  "node-2 :4",
			"node weight node-2 ":                 ":4",
			"partition move ":                     "partition-0 partition-1 :4",
			"partition verify ":                   "partition-0 partition-1 :4",
			"partition move partition-0 --to ":    nodes,
			"partition rebalance --drain node-1,": "node-1,node-2 node-1,node-3 :4",
			"status -o ":                          "table json :4",
			"node ls --output j":                  "json :4",
			"get k -o ":                           "raw json :4",
			"export --format ":                    "jsonl csv :4",
			"cluster wait --for ":                 "healthy balanced :4",
			"run hgeta":                           "hgetall :4",
			"run PIN":                             "PING :4",
			"count --prefix ":                     ":4",
			"get ":                                ":4",
			"import ":                             ":0",
		} {
			check(typed, want)
		}
		c.PowerOff("node-1")
		check("node remove ", nodes)
		c.PowerOff("node-2", "node-3")
		check("node remove ", ":4")
	})
}
