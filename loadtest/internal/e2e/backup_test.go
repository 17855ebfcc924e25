package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/localcluster"
)

// TestBackup restores a backup that was made under load into a cluster of another size. Keys
// that were written together must be from the same moment.
func TestBackup(t *testing.T) {
	t.Parallel()
	ctx := within(t, 3*time.Minute)
	from := startCluster(t, ctx, 3, "PARTITION_COUNT=8")
	to := startCluster(t, ctx, 1, "PARTITION_COUNT=4", "REPLICATION_FACTOR=1")
	source, restored := clientOf(t, from, 0), clientOf(t, to, 0)

	want := map[string][]byte{"text": []byte("<héllo>\n"), "binary\x00\xff": {0, 255, 1}, "empty": {}, "large": bytes.Repeat([]byte("ab\x00"), 300_000)}
	for i := range 300 {
		want["key-"+strconv.Itoa(i)] = []byte(strconv.Itoa(i))
	}
	for key, value := range want {
		_, err := source.Set(ctx, key, value)
		must(t, "set", err)
	}
	_, err := source.SetWith(ctx, "lease", []byte("x"), client.SetOptions{TTL: time.Hour})
	must(t, "set with an expiry", err)
	_, err = source.SetWith(ctx, "short lease", []byte("x"), client.SetOptions{TTL: 5 * time.Second})
	must(t, "set with an expiry", err)

	load, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- writePairs(load, source) }()
	until(t, ctx, "there are pairs", func() bool { _, err := source.Get(ctx, "{7}a"); return err == nil })

	bucket := httptest.NewServer(gofakes3.New(s3mem.New(), gofakes3.WithAutoBucket(true)).Server())
	t.Cleanup(bucket.Close)
	b := backups{t, ctx, []string{"AWS_ENDPOINT_URL=" + bucket.URL, "AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=secret"}}
	const place = "s3://backups/monday"
	if out := b.run(from, "backup", place); !strings.Contains(out, "8 of 8 partitions") {
		t.Errorf("backup printed %q", out)
	}
	stop()
	must(t, "write pairs", <-ended)
	b.run(from, "backup", "verify", place)
	until(t, ctx, "the short lease has expired", func() bool { _, err := source.Get(ctx, "short lease"); return errors.Is(err, api.ErrNotFound) })

	if out := b.run(to, "restore", place); !strings.Contains(out, " 0 existed already") {
		t.Errorf("restore printed %q", out)
	}
	for key, value := range want {
		got, err := restored.Get(ctx, key)
		must(t, "get", err)
		if !bytes.Equal(got.Data, value) {
			t.Errorf("%q is %.50q, want %.50q", key, got.Data, value)
		}
	}
	if _, err := restored.Get(ctx, "short lease"); !errors.Is(err, api.ErrNotFound) {
		t.Errorf("a value that had expired was restored: %v", err)
	}
	lease, err := restored.Get(ctx, "lease")
	must(t, "get the lease", err)
	if lease.TTL > time.Hour || lease.TTL < 50*time.Minute {
		t.Errorf("the lease expires in %v", lease.TTL)
	}
	for i := range pairs {
		a, err := restored.Get(ctx, fmt.Sprintf("{%d}a", i))
		must(t, "get a pair", err)
		b, err := restored.Get(ctx, fmt.Sprintf("b%d", i))
		must(t, "get a pair", err)
		if !bytes.Equal(a.Data, b.Data) {
			t.Errorf("pair %d is from two moments: %s and %s", i, a.Data, b.Data)
		}
	}
	b.refused(to, "restore into an empty one", "restore", place)
	if out := b.run(to, "restore", "--continue", place); !strings.HasPrefix(out, "0 keys restored") {
		t.Errorf("restored again: %q", out)
	}
}

const pairs = 8

// writePairs writes two keys with the same value in one batch, mostly in two partitions, until the context ends.
func writePairs(ctx context.Context, c *client.Client) error {
	for n := 0; ctx.Err() == nil; n++ {
		tag, value := n%pairs, []byte(strconv.Itoa(n))
		_, err := c.Batch(ctx, api.Command{Op: api.OpSet, Key: fmt.Appendf(nil, "{%d}a", tag), Value: value}, api.Command{Op: api.OpSet, Key: fmt.Appendf(nil, "b%d", tag), Value: value})
		if err != nil && ctx.Err() == nil {
			return err
		}
	}
	return nil
}

// TestBackupThatCannotBeUsed damages backups, and interrupts one.
func TestBackupThatCannotBeUsed(t *testing.T) {
	t.Parallel()
	ctx := within(t, 2*time.Minute)
	c := startCluster(t, ctx, 1, "PARTITION_COUNT=4", "REPLICATION_FACTOR=1")
	for i := range 100 {
		_, err := clientOf(t, c, 0).Set(ctx, strconv.Itoa(i), []byte("value"))
		must(t, "set", err)
	}
	b, dir := backups{t, ctx, nil}, filepath.Join(t.TempDir(), "backup")
	b.refused(c, "has no backup", "backup", "verify", dir)
	b.run(c, "backup", dir)
	b.refused(c, "has a complete backup", "backup", dir)
	files, err := filepath.Glob(filepath.Join(dir, "partition-2-*"))
	if err != nil || len(files) != 1 {
		t.Fatalf("the files of partition 2 are %q: %v", files, err)
	}
	file, manifest := files[0], filepath.Join(dir, "manifest.json")
	intact, err := os.ReadFile(file)
	must(t, "read", err)
	described, err := os.ReadFile(manifest)
	must(t, "read", err)

	flipped := bytes.Clone(intact)
	flipped[len(flipped)/2] ^= 1
	for why, damaged := range map[string][]byte{"flipped": flipped, "cut": intact[:len(intact)-5], "empty": nil, "longer": append(bytes.Clone(intact), 0)} {
		must(t, "damage", os.WriteFile(file, damaged, 0o600))
		t.Log(why)
		b.refused(c, filepath.Base(file)+" in "+dir, "backup", "verify", dir)
		b.refused(c, filepath.Base(file)+" in "+dir, "restore", "--continue", dir)
	}
	must(t, "repair", os.WriteFile(file, intact, 0o600))
	must(t, "change the format", os.WriteFile(manifest, bytes.Replace(described, []byte(`"format": 1`), []byte(`"format": 3`), 1), 0o600))
	b.refused(c, "has format 3", "restore", "--continue", dir)

	// A backup that was interrupted after the second partition lacks the others.
	before, _, _ := bytes.Cut(described, []byte("    {\n      \"name\": \""+filepath.Base(file)))
	must(t, "interrupt", os.WriteFile(manifest, append(bytes.TrimRight(before, ", \n"), "]}"...), 0o600))
	b.refused(c, "only 2 of 4 partitions", "restore", "--continue", dir)
	if out := b.run(c, "backup", dir, "--continue"); !strings.HasPrefix(out, "3 of 4 partitions") {
		t.Errorf("continued: %q", out)
	}
	b.run(c, "backup", "verify", dir)
}

// backups runs kvctl with an environment.
type backups struct {
	t   *testing.T
	ctx context.Context
	env []string
}

func (b backups) run(c *localcluster.Cluster, args ...string) string {
	b.t.Helper()
	out, err := b.kvctl(c, args)
	if err != nil {
		b.t.Fatalf("kvctl %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

func (b backups) refused(c *localcluster.Cluster, why string, args ...string) {
	b.t.Helper()
	if out, err := b.kvctl(c, args); err == nil || !strings.Contains(out, why) {
		b.t.Errorf("kvctl %s: %v, want an error with %q\n%s", strings.Join(args, " "), err, why, out)
	}
}

func (b backups) kvctl(c *localcluster.Cluster, args []string) (string, error) {
	cmd := exec.CommandContext(b.ctx, kvctl, append(args, "--endpoints", strings.Join(c.Endpoints(), ","))...)
	cmd.Env = append(os.Environ(), b.env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}
