package docs

import (
	"fmt"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/body"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/migration"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/replicated"
)

func TestLimitsAreThoseOfTheCode(t *testing.T) {
	// The units are floats, so that a division hides no remainder. Times are milliseconds.
	const (
		kib, mib             float64 = 1 << 10, 1 << 20
		second, minute, hour float64 = 1000, 60 * 1000, 3600 * 1000
		year                         = 365 * 24 * hour
	)
	table := strings.ReplaceAll(prose(t, repository, "docs/reference/limits.md"), ",", "")
	for _, row := range []string{
		fmt.Sprintf("key | %d bytes", api.MaxKeyBytes),
		fmt.Sprintf("value | %d bytes", api.MaxLargeValueBytes),
		fmt.Sprintf("time to live | %g years", api.MaxTTL/year),
		fmt.Sprintf("commands in a batch | %d", api.MaxLargeBatchCommands),
		fmt.Sprintf("keys and values in a batch | %d bytes", api.MaxLargeBatchBytes),
		fmt.Sprintf("JSON of a request | %d bytes", api.MaxLargeBatchJSON),
		fmt.Sprintf("keys in `mget` | %d", api.MaxLargeBatchCommands),
		fmt.Sprintf("values in an answer | %g MiB", api.MaxLargeAnswerBytes/mib),
		fmt.Sprintf("client in a request ID | %d bytes", api.MaxClientBytes),
		fmt.Sprintf("lifetime of a request ID | %g minutes", api.RememberedFor/minute),
		fmt.Sprintf("keys in a page of a scan | %d | %d by default", api.MaxScanItems, api.DefaultScanItems),
		fmt.Sprintf("size of a page of a scan | %g MiB", api.MaxScanBytes/mib),
		fmt.Sprintf("name of a lock | %d bytes", api.MaxKeyBytes-len(api.LockKey(""))),
		fmt.Sprintf("time to live of a lock | %g s to %g hours", api.MinLockTTL/second, api.MaxLockTTL/hour),
		fmt.Sprintf("wait of one request for a lock | %g hours", api.MaxLockWait/hour),
		fmt.Sprintf("pause within an HTTP body | %g s", body.Timeout.Seconds()),
		fmt.Sprintf("HTTP wait for a primary | %g s", engine.RouteTimeout.Seconds()),
		fmt.Sprintf("partitions | %d", clusterkit.MaxPartitions),
		fmt.Sprintf("rate of migrations | at least %g KiB/s", migration.MinBytesPerSecond/kib),
		fmt.Sprintf("key in `replicated` | %d bytes", replicated.MaxKeyBytes),
		fmt.Sprintf("data of a command in `replicated` | %g MiB", replicated.MaxDataBytes/mib),
	} {
		if !strings.Contains(table, "\n| "+row+" |") {
			t.Errorf("docs/reference/limits.md lacks the row %q", row)
		}
	}
}

func TestDelaysForDeadNodesAreThoseOfTheCode(t *testing.T) {
	const page = "docs/operate/cluster.md"
	store := kvstore.ControlOptions(clusterkit.Options{}, kvstore.Options{})
	for _, row := range []string{
		fmt.Sprintf("the embedded store and objects | %g minute", store.ReReplicationDelay.Minutes()),
		fmt.Sprintf("and `replicated` | %g minute", clusterkit.DefaultReReplicationDelay.Minutes()),
	} {
		if !strings.Contains(prose(t, repository, page), row) {
			t.Errorf("%s lacks the row %q", page, row)
		}
	}
}
