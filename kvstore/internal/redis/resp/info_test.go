package resp

import (
	"context"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// figures is a node that leads the first of the partitions.
type figures []api.PartitionState

func (figures) Resources() api.Resources {
	return api.Resources{Version: "v1\r\nrole:slave", UptimeSeconds: 200_000, MemoryBytes: 3 << 19}
}

func (figures) ClientRequests() uint64 { return 9 }

func (f figures) PartitionUsages(_ context.Context, noForward bool) ([]api.PartitionState, error) {
	if noForward {
		f = f[:1]
	}
	return f, nil
}

type limitedUser struct{ admin }

func (limitedUser) Prefixes() []string { return []string{"app/"} }

func TestInfo(t *testing.T) {
	first := api.PartitionState{Partition: "partition-0", Usage: &api.Usage{Keys: 3, Expiring: 1, Bytes: 30}}
	known, unknown := figures{first, {Partition: "partition-1", Usage: &api.Usage{Keys: 4, Bytes: 5}}}, figures{first, {Partition: "partition-1"}}
	for _, tc := range []struct {
		figures          figures
		before, command  string
		limited          bool
		contains, misses string
	}{
		{known, "PING", "INFO", false, `uptime_in_seconds:200000\r\nuptime_in_days:2`, `\nrole:slave`},
		{known, "PING", "INFO memory", false, `# Memory\r\nused_memory:1572864\r\nused_memory_human:1.50M`, "# Server"},
		{known, "PING", "INFO Cluster KEYSPACE", false, `cluster_enabled:1\r\n\r\n# Keyspace\r\ndb0:keys=7,expires=1,avg_ttl=0\r\n`, "# Partitions"},
		{known, "PING", "INFO all", false, `partition-1:keys=4,expires=0,bytes=5`, "used_disk"},
		{known, "PING", "INFO nothing", false, `""`, "#"},
		{known, "READONLY", "INFO", false, "db0:keys=3,", "partition-1"},
		{unknown, "PING", "INFO", false, "partition-1:unknown", "db0"},
		{known, "AUTH token", "INFO", true, "used_memory", "keys="},
	} {
		listen := func(t *testing.T) Port {
			port := polledConns(t)
			port.Cluster = tc.before == "READONLY"
			return port
		}
		_, addr := serve(t, listen, newStore(), func(o *Options) {
			if o.Capacity = tc.figures; tc.limited {
				o.Authenticate = func(string, string) (Session, error) { return limitedUser{}, nil }
			}
		})
		c := dial(t, addr)
		c.send(tc.before, tc.command)
		c.receive()
		if got := c.receive(); !strings.Contains(got, tc.contains) || strings.Contains(got, tc.misses) {
			t.Errorf("%s after %s must have %s and not %s: %s", tc.command, tc.before, tc.contains, tc.misses, got)
		}
	}
}
