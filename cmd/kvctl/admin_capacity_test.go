package main

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// Of three nodes, n2 reports no statistics and n3 does not respond.
func TestUnknownFiguresAreNotZero(t *testing.T) {
	const nodes = `"nodes":[{"id":"n1","ip":"h:1","alive":true,"zone":"z"},{"id":"n2","ip":"h:2","alive":true},{"id":"n3","ip":"h:3","alive":true}]`
	const states = `200 {"partitions":[{"partition":"p0","usage":{"keys":7,"bytes":2048}},{"partition":"p1"},{"partition":"p2","usage":{"keys":1,"bytes":0,"behind":true}}],
		"nodes":[{"node":"n1","answers":true,"resources":{"version":"v9","uptime_seconds":90000,"memory_bytes":1048576,
			"disk":{"used_bytes":4096,"reclaimable_bytes":3072,"free_bytes":1024,"low_bytes":2048}}},{"node":"n2","answers":true},{"node":"n3"}]}`
	for _, tc := range []struct {
		args, leader, states string
		want                 []string
	}{
		{"status", "n1", states, []string{"z 4.0 KiB 1.0 KiB LOW 1.0 MiB 1d1h v9", "n2 h:2 yes - 0 0 - ? ? ? ? ?", "n3 h:3 yes",
			"Data: at least about 8 keys, 2.0 KiB in 2 of 3 partitions", "Largest: p0 with 7 keys, 2.0 KiB (", "2 of 3 nodes answer. No answer from n3"}},
		{"status", "n1", states, []string{"still to be reclaimed from former replicas: 3.0 KiB on n1."}},
		{"status", "", states, []string{"n2 h:2 yes", "n3 h:3 NO"}},
		{"status", "", `200 {}`, []string{"n3 h:3 ? -", "Data: unknown"}},
		{"status -o json", "", states, []string{`"alive": false, "answers": false }`, `"usage": { "keys": 7,`}},
		{"node ls", "n1", states, []string{"4.0 KiB 1.0 KiB LOW", "n2 h:2 up - 0 0 0 0 ? ? ? ? ?", "n3 h:3 SILENT"}},
		{"node ls", "", states, []string{"n2 h:2 up", "n3 h:3 DOWN"}},
		{"node ls -o json", "n1", states, []string{`"uptime_seconds":90000`}},
		{"partition ls", "n1", states, []string{"- 7 2.0 KiB p1", "- ? ? p2", "~1 ~0 B"}},
		{"partition describe p0", "n1", states, []string{`"id": "p0", "usage": { "keys": 7,`}},
	} {
		addr := script(t, map[string]string{
			"GET /livez": "200", "GET /cluster": `200 {"leader":"` + tc.leader + `",` + nodes + `}`, "GET /nodes": "200 {" + nodes + "}", "GET /partitions/stats": "200 {}",
			"GET /partitions": `200 {"partitions":[{"id":"p0"},{"id":"p1"},{"id":"p2"}]}`, "GET /v1/partitions": tc.states,
		})
		got := kvctlRun(t, "", append([]string{"--endpoints", addr}, strings.Fields(tc.args)...)...)
		for _, want := range tc.want {
			if !strings.Contains(strings.Join(strings.Fields(got.stdout), " "), want) {
				t.Errorf("%s with the leader %q lacks %q:\n%s%s", tc.args, tc.leader, want, got.stdout, got.stderr)
			}
		}
	}
}

// After a restart, the keys are only in the log. A primary applies it when it starts to serve.
func TestKeysAreNotUndercountedAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 1, MinInSync: 3}})
		o := operatorOf(t, c)
		o.says("set k v")
		primary := c.WaitPrimary("k")
		others := slices.DeleteFunc(c.IDs(), func(id string) bool { return id == primary })
		for _, id := range c.IDs() {
			c.Kill(id)
		}
		c.Restart(primary)
		c.Restart(others[0])
		c.Eventually("a status with a leader", func() bool {
			got := o.try(t.Context(), "", "status").stdout
			if strings.Contains(got, "Data: 0 keys") {
				t.Fatalf("the status lacks the key:\n%s", got)
			}
			return strings.Contains(got, "1 unavailable")
		})
	})
}
