package manual

import (
	"fmt"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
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
		fmt.Sprintf("Maximum key size | %d bytes", api.MaxKeyBytes),
		fmt.Sprintf("Maximum value size | %d bytes", api.MaxLargeValueBytes),
		fmt.Sprintf("TTL | %g years", api.MaxTTL/year),
		fmt.Sprintf("Commands per batch | %d", api.MaxLargeBatchCommands),
		fmt.Sprintf("Batch size | %d bytes", api.MaxLargeBatchBytes),
		fmt.Sprintf("JSON request size | %d bytes", api.MaxLargeBatchJSON),
		fmt.Sprintf("Keys per `mget` | %d", api.MaxLargeBatchCommands),
		fmt.Sprintf("Values per response | %g MiB", api.MaxLargeAnswerBytes/mib),
		fmt.Sprintf("Client name in a request ID | %d bytes", kvwire.MaxClientBytes),
		fmt.Sprintf("Request ID lifetime | %g minutes", api.RememberedFor/minute),
		fmt.Sprintf("Keys per scan page | %d | %d by default", api.MaxScanItems, kvwire.DefaultScanItems),
		fmt.Sprintf("Scan page size | %g MiB", kvwire.MaxScanBytes/mib),
		fmt.Sprintf("Lock name | %d bytes", api.MaxKeyBytes-len(kvwire.LockKey(""))),
		fmt.Sprintf("Lock TTL | %g s to %g hours", api.MinLockTTL/second, api.MaxLockTTL/hour),
		fmt.Sprintf("Lock wait per request | %g hours", kvwire.MaxLockWait/hour),
		fmt.Sprintf("Stalled HTTP request body | %g s", httpkit.BodyTimeout.Seconds()),
		fmt.Sprintf("HTTP wait for a primary | %g s", engine.RouteTimeout.Seconds()),
		fmt.Sprintf("Partitions | %d", clusterkit.MaxPartitions),
		fmt.Sprintf("Migration or backup rate limit | At least %g KiB/s", migration.MinBytesPerSecond/kib),
	} {
		if !strings.Contains(table, "\n| "+row+" |") {
			t.Errorf("docs/reference/limits.md lacks the row %q", row)
		}
	}
}

func TestLinksToTheLimitsNameASection(t *testing.T) {
	for _, page := range pagesBelow(t, repository, ".") {
		isIndex := page == "README.md" || page == "docs/README.md"
		if !isIndex && strings.Contains(prose(t, repository, page), "limits.md)") {
			t.Errorf("%s links to limits.md without an anchor", page)
		}
	}
}

func TestDelaysForDeadNodesAreThoseOfTheCode(t *testing.T) {
	const page = "docs/operate/cluster.md"
	store := kvstore.ControlOptions(clusterkit.Options{}, kvstore.Options{})
	for _, row := range []string{
		fmt.Sprintf("the embedded store and objects | %g minute", store.ReReplicationDelay.Minutes()),
		fmt.Sprintf("`clusterkit` alone | %g minute", clusterkit.DefaultReReplicationDelay.Minutes()),
	} {
		if !strings.Contains(prose(t, repository, page), row) {
			t.Errorf("%s lacks the row %q", page, row)
		}
	}
}
