package kvstore_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

const (
	putLease   = "PUT " + kvwire.PathBackupLease
	lastCutAge = "kvstore_backup_last_cut_age_seconds"
)

// leaseBody returns a request that reports a cut from ten seconds ago.
func leaseBody(writer string, release bool) string {
	return fmt.Sprintf(`{"backup":"b","writer":%q,"destination":"s3://bucket/kv","cut_age_ms":10000,"release":%t}`, writer, release)
}

// startForLeases returns a cluster, the primary of partition 0, and the other nodes.
func startForLeases(t *testing.T) (c *testworld.Cluster, primary string, others []string) {
	c = testworld.NewCluster(t, kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 1}})
	primary = c.Map().Partitions[0].Primary
	return c, primary, slices.DeleteFunc(c.IDs(), func(id string) bool { return id == primary })
}

func TestABackupHasOneWriterThroughAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, primary, others := startForLeases(t)
		const renew, release = false, true
		send := func(writer string, release bool, status int) {
			t.Helper()
			for _, id := range c.IDs() { // the later requests are retries
				expectHTTP(c.World(id), putLease, leaseBody(writer, release), status, "")
			}
		}
		send("first", renew, http.StatusNoContent)
		send("second", renew, http.StatusConflict)
		send("second", release, http.StatusNoContent)
		send("second", renew, http.StatusConflict)

		<-time.After(api.BackupLeaseTTL - time.Second)
		send("first", renew, http.StatusNoContent)
		<-time.After(api.BackupLeaseTTL - time.Second)
		send("second", renew, http.StatusConflict)
		<-time.After(time.Second)
		send("second", renew, http.StatusNoContent)
		send("first", renew, http.StatusConflict)

		send("second", release, http.StatusNoContent)
		send("first", renew, http.StatusNoContent)
		send("first", release, http.StatusNoContent)

		<-time.After(20 * time.Second)
		if age := c.Metric(primary, lastCutAge); age < 30 || age > 31 {
			t.Errorf("the age is %v, want 30", age)
		}
		for _, id := range others {
			if _, found := c.FindMetric(id, lastCutAge); found {
				t.Errorf("the follower %s exports the age", id)
			}
		}

		again := `{"backup":"again","writer":"w","destination":"s3://bucket/kv","cut_age_ms":2000}`
		expectHTTP(c.World(primary), putLease, again, http.StatusNoContent, "")
		if age := c.Metric(primary, lastCutAge); age < 2 || age > 3 {
			t.Errorf("the age of a backup that has begun again is %v, want 2", age)
		}
	})
}

func TestTheBackupLeaseFollowsAFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, deposed, others := startForLeases(t)
		expectHTTP(c.World(others[0]), putLease, leaseBody("first", false), http.StatusNoContent, "")

		c.Isolate(deposed)
		c.Eventually("a renewal", func() bool {
			began := time.Now()
			status, response := c.Request(others[0], http.MethodPut, kvwire.PathBackupLease, leaseBody("first", false))
			isExpected := status == http.StatusNoContent || status == http.StatusServiceUnavailable
			if took := time.Since(began); !isExpected || took > 2100*time.Millisecond {
				t.Fatalf("after %v: %d %s", took, status, response)
			}
			return status == http.StatusNoContent
		})
		expectHTTP(c.World(others[1]), putLease, leaseBody("second", false), http.StatusConflict, "another writer")
		<-time.After(api.BackupLeaseTTL)
		expectHTTP(c.World(deposed), putLease, leaseBody("second", false), http.StatusServiceUnavailable, "lease of the backup")

		c.Heal()
		c.WaitHealthy()
		expectHTTP(c.World(deposed), putLease, leaseBody("first", false), http.StatusNoContent, "")
		primary := c.Map().Partitions[0].Primary
		for _, id := range c.IDs() { // two of them have an entry
			if _, found := c.FindMetric(id, lastCutAge); found != (id == primary) {
				t.Errorf("%s exports the age: %t, and the primary is %s", id, found, primary)
			}
		}
	})
}

func TestTheBackupLeaseNeedsPermissionToReadAllKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t, testworld.WithToken(identity.NewToken()))
		for _, tc := range []struct {
			user   api.User
			status int
		}{
			{api.User{Name: "prefix", Role: api.RoleReadWrite, Prefixes: []string{"app/"}}, http.StatusForbidden},
			{api.User{Name: "database", Role: api.RoleReadWrite, Databases: []int{0}}, http.StatusForbidden},
			{api.User{Name: "reader", Role: api.RoleReadOnly}, http.StatusNoContent},
		} {
			login := identity.Login{Token: w.CreateUser(tc.user)}
			if status, response := w.Send(login, putLease, strings.NewReader(leaseBody(tc.user.Name, false))); status != tc.status {
				t.Errorf("%s: %d %s, want %d", tc.user.Name, status, response, tc.status)
			}
		}
	})
}

func TestInvalidBackupLeasesAreRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, primary, others := startForLeases(t)
		w := c.World(others[0])
		body := func(backup, writer, destination string, age int64) string {
			return fmt.Sprintf(`{"backup":"%s","writer":"%s","destination":"%s","cut_age_ms":%d}`, backup, writer, destination, age)
		}
		id, destination := strings.Repeat("i", 128), strings.Repeat(`\u0022`, 1024)
		for request, want := range map[string]string{
			body("", "w", "d", 0):              "backup:",
			body(id+"i", "w", "d", 0):          "backup:",
			body("b", "", "d", 0):              "writer:",
			body("b", id+"i", "d", 0):          "writer:",
			body("b", "w", "", 0):              "destination:",
			body("b", "w", destination+"d", 0): "destination:",
			body("b", "w", "\xff", 0):          "not valid Unicode",
			body("b", "w", "d", -1):            "cut_age_ms:",
			"":                                 "send JSON like",
		} {
			expectHTTP(w, putLease, request, http.StatusBadRequest, want)
		}
		expectHTTP(w, putLease, body(id, id, destination, 1<<63-1), http.StatusNoContent, "")
		if age := c.Metric(primary, lastCutAge); age < 9e15 {
			t.Errorf("the largest age is exported as %v", age)
		}
	})
}
