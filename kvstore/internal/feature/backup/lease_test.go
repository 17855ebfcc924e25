package backup

import (
	"errors"
	"maps"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

func TestAFullLeaseTableEvictsTheOldestExpiredLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var table leaseTable
		renew := func(backup int, want api.Code) {
			t.Helper()
			id := strconv.Itoa(backup)
			if got := table.apply(api.BackupLease{Backup: id, Writer: "w", Destination: id}); got != want {
				t.Fatalf("backup %d: code %q, want %q", backup, got, want)
			}
		}
		for backup := range maxLeases {
			renew(backup, "")
		}
		renew(maxLeases, api.CodeUnavailable)
		<-time.After(time.Second)
		renew(0, "")

		<-time.After(api.BackupLeaseTTL)
		renew(maxLeases, "")
		ages := table.cutAges()
		if _, kept := ages["1"]; kept || len(ages) != maxLeases {
			t.Errorf("want all backups except 1, got %v", ages)
		}
	})
}

func TestTheCutAgeGrowsForADayAfterTheLastRenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var table leaseTable
		expect := func(want map[string]float64) {
			t.Helper()
			if got := table.cutAges(); !maps.Equal(got, want) {
				t.Errorf("ages %v, want %v", got, want)
			}
		}
		table.apply(api.BackupLease{Backup: "old", Writer: "a", Destination: "d", CutAge: 1500})
		<-time.After(time.Minute)
		expect(map[string]float64{"d": 61.5})

		// The most recent renewal counts, even with an older cut.
		table.apply(api.BackupLease{Backup: "new", Writer: "b", Destination: "d", CutAge: 90_000})
		expect(map[string]float64{"d": 90})
		table.apply(api.BackupLease{Backup: "new", Writer: "b", Destination: "d", CutAge: 2000, Release: true})
		table.apply(api.BackupLease{Backup: "new", Writer: "other", Destination: "d", Release: true})
		table.apply(api.BackupLease{Backup: "unknown", Writer: "b", Destination: "e", Release: true})
		expect(map[string]float64{"d": 2})

		<-time.After(leaseRetention - time.Second)
		expect(map[string]float64{"d": leaseRetention.Seconds() + 1})
		<-time.After(time.Second)
		expect(nil)
	})
}

func TestALeaseNeedsProtocol7(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		control := storetest.NewControl(t, 1, "a")
		control.Update(func(m *clusterkit.Map) { m.Protocol = protocol.OrderedCuts - 1 })
		a := storetest.Start(t, control, "a")["a"]
		err := New(a.Core).lease(t.Context(), api.BackupLease{Backup: "b", Writer: "w", Destination: "d"})
		if !errors.Is(err, api.ErrBadRequest) || !strings.Contains(err.Error(), "needs protocol 7") {
			t.Errorf("got %v", err)
		}
	})
}
