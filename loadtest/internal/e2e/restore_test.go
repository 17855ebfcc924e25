package e2e

import (
	"encoding/json"
	"encoding/pem"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/localcluster"
)

// TestRestoreBringsUsersAndLockTokens moves a secure cluster through a bucket behind HTTPS.
func TestRestoreBringsUsersAndLockTokens(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	ctx := within(t, 2*time.Minute)
	start := func(token, partitions string) *localcluster.Cluster {
		c, err := localcluster.New(localcluster.Options{Binary: kvnode, Dir: t.TempDir(), Nodes: 1, JoinToken: token, Env: []string{"ANONYMOUS=false", "REPLICATION_FACTOR=1", "PARTITION_COUNT=" + partitions}})
		must(t, "cluster", err)
		t.Cleanup(func() { c.Close(); logIfFailed(t, c) })
		must(t, "start", c.Nodes()[0].Start(ctx))
		must(t, "wait", c.WaitInSync(ctx))
		return c
	}
	join, otherJoin := identity.NewToken(), identity.NewToken()
	old, same, other := start(join, "4"), start(join, "2"), start(otherJoin, "1")
	service := secureBucket(t)
	as := func(login string) backups { return backups{t, ctx, append([]string{login}, service...)} }
	owner, otherOwner := as("JOIN_TOKEN="+join), as("JOIN_TOKEN="+otherJoin)
	create := func(c *localcluster.Cluster, join, name, rights string) string {
		_, answer := callerOf(t, c.Nodes()[0], identity.Login{JoinToken: join}).do("PUT", api.PathUsers+name, rights)
		var credential api.Credential
		must(t, answer, json.Unmarshal([]byte(answer), &credential))
		return credential.Token
	}
	connect := func(c *localcluster.Cluster, token string) *client.Client {
		cl, err := client.New(client.Config{Endpoints: c.Endpoints(), Token: token})
		must(t, "client", err)
		t.Cleanup(cl.Close)
		return cl
	}
	lockToken := func(c *localcluster.Cluster, token string) uint64 {
		lock, err := connect(c, token).Lock(ctx, "job", 10*time.Second)
		must(t, "lock", err)
		must(t, "unlock", lock.Unlock(ctx))
		return lock.Token
	}
	says := func(out, want string) {
		t.Helper()
		if !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("kvctl printed %q, want %q", out, want)
		}
	}

	app, writer := create(old, join, "app", `{"role":"read-write","prefixes":["app/"]}`), create(old, join, "writer", `{"role":"read-write"}`)
	_, err := connect(old, app).Set(ctx, "app/a", []byte("1"))
	must(t, "set", err)
	for token, want := range map[string]int{app: http.StatusForbidden, writer: http.StatusNoContent} {
		if status, answer := callerOf(t, old.Nodes()[0], identity.Login{Token: token}).do("PUT", api.PathMinEpoch, `{"min_epoch":3000}`); status != want {
			t.Errorf("raise the epochs: %d %s, want %d", status, answer, want)
		}
	}
	const place = "s3://backups/all"
	as("KVCTL_TOKEN="+writer).refused(old, "--users the role admin", "backup", "--users", place)
	owner.run(old, "backup", "--users", place)
	says(owner.run(old, "backup", "verify", place), "It has 2 users")
	must(t, "restart", errors.Join(old.Stop(ctx, 0), old.Restart(ctx, 0), old.WaitInSync(ctx)))
	last := lockToken(old, writer) // in a later epoch than the backup knows

	says(owner.run(same, "restore", "--users", place), "^2 users restored, 0 existed already\n1 keys restored[^\n]*\n$")
	if next := lockToken(same, writer); next <= last {
		t.Errorf("token %d follows %d", next, last)
	}
	_, err = connect(same, app).Get(ctx, "app/a")
	must(t, "get with the old token", err)
	if _, err := connect(same, app).Get(ctx, "other"); !errors.Is(err, api.ErrForbidden) {
		t.Errorf("outside the user's prefix: %v", err)
	}

	// A backup of release 1001d72 has neither users nor an epoch.
	dir := filepath.Join(t.TempDir(), "backup")
	as("KVCTL_TOKEN="+writer).run(old, "backup", dir)
	manifest, err := os.ReadFile(filepath.Join(dir, "manifest.json"))
	must(t, "read", err)
	must(t, "write", os.WriteFile(filepath.Join(dir, "manifest.json"), regexp.MustCompile(`,\s*"epoch": \d+`).ReplaceAll(manifest, nil), 0o600))
	newWriter := create(other, otherJoin, "writer", `{"role":"read-write"}`)
	otherOwner.refused(other, "has no users", "restore", "--users", dir)
	says(as("KVCTL_TOKEN="+newWriter).run(other, "restore", dir), "warning: .*--tokens-above")
	says(otherOwner.run(other, "restore", "--continue", "--tokens-above", strconv.FormatUint(last, 10), dir), "^0 keys restored")
	if next := lockToken(other, newWriter); next <= last {
		t.Errorf("token %d follows %d", next, last)
	}
	says(otherOwner.run(other, "restore", "--continue", place), "users of the backup are not restored")
	says(otherOwner.run(other, "restore", "--continue", "--users", place), `(?s)user "writer" with other tokens.*another JOIN_TOKEN.*1 users restored, 1 existed`)
	lockToken(other, newWriter)
}

// secureBucket starts a fake S3 behind HTTPS that insists on its region. It returns the variables
// for it.
func secureBucket(t *testing.T) []string {
	fake := gofakes3.New(s3mem.New(), gofakes3.WithAutoBucket(true)).Server()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if signature := r.Header.Get("Authorization"); !strings.Contains(signature, "/eu-north-1/s3/") {
			t.Errorf("%s is signed with %q", r.URL, signature)
		}
		fake.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	bundle := filepath.Join(t.TempDir(), "ca.pem")
	must(t, "write", os.WriteFile(bundle, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	return []string{
		"AWS_ENDPOINT_URL_S3=" + server.URL, "AWS_ENDPOINT_URL=http://127.0.0.1:1", "AWS_REGION=", "AWS_DEFAULT_REGION=eu-north-1", "AWS_CA_BUNDLE=" + bundle,
		"AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=secret", "AWS_EC2_METADATA_DISABLED=true",
	}
}
