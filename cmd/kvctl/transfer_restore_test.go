package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// TestBackup restores a backup that was made under load into a cluster of another size. Keys
// that were written together must be from the same moment.
func TestBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		from := kvtest.New(t, threeNodes(8))
		to := kvtest.New(t, singleNode(4))
		source, restored := from.Client(), to.Client()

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

		delayClients(from)
		load, stop := context.WithCancel(ctx)
		defer stop()
		ended := make(chan error, 1)
		go func() { ended <- writePairs(load, source) }()
		await.True(t, "there are pairs", func() bool { _, err := source.Get(ctx, "{7}a"); return err == nil })

		bucket := plainBucket(t)
		before, after := operatorOf(t, from, bucket...), operatorOf(t, to, bucket...)
		const place = "s3://backups/monday"
		if out := before.run("backup", place); !strings.Contains(out, "8 of 8 partitions") {
			t.Errorf("backup printed %q", out)
		}
		stop()
		must(t, "write pairs", <-ended)
		before.run("backup", "verify", place)
		await.True(t, "the short lease has expired", func() bool { _, err := source.Get(ctx, "short lease"); return errors.Is(err, api.ErrNotFound) })

		if out := after.run("restore", place); !strings.Contains(out, " 0 existed already") {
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
		after.refused("restore into an empty one", "restore", place)
		if out := after.run("restore", "--continue", place); !strings.HasPrefix(out, "0 keys restored") {
			t.Errorf("restored again: %q", out)
		}
	})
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
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := kvtest.New(t, singleNode(4))
		kv := c.Client()
		for i := range 100 {
			_, err := kv.Set(ctx, strconv.Itoa(i), []byte("value"))
			must(t, "set", err)
		}
		o, dir := operatorOf(t, c), filepath.Join(t.TempDir(), "backup")
		o.refused("has no backup", "backup", "verify", dir)
		o.run("backup", dir)
		o.refused("has a complete backup", "backup", dir)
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
			o.refused(filepath.Base(file)+" in "+dir, "backup", "verify", dir)
			o.refused(filepath.Base(file)+" in "+dir, "restore", "--continue", dir)
		}
		must(t, "repair", os.WriteFile(file, intact, 0o600))
		must(t, "change the format", os.WriteFile(manifest, bytes.Replace(described, []byte(`"format": 1`), []byte(`"format": 7`), 1), 0o600))
		o.refused("has format 7", "restore", "--continue", dir)

		// A backup that was interrupted after the second partition lacks the others.
		before, _, _ := bytes.Cut(described, []byte("    {\n      \"name\": \""+filepath.Base(file)))
		must(t, "interrupt", os.WriteFile(manifest, append(bytes.TrimRight(before, ", \n"), "]}"...), 0o600))
		o.refused("only 2 of 4 partitions", "restore", "--continue", dir)
		if out := o.run("backup", dir, "--continue"); !strings.HasPrefix(out, "3 of 4 partitions") {
			t.Errorf("continued: %q", out)
		}
		o.run("backup", "verify", dir)
	})
}

// TestBackupKeepsTheTotalOfTransfers kills a backup after its first partitions, and continues it while
// a node is killed. Transfers between partitions go on all the time.
func TestBackupKeepsTheTotalOfTransfers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const accounts = 40
		ctx := t.Context()
		from := kvtest.New(t, threeNodes(6))
		source := from.Client()
		for i := range 60 { // The rate limit lets 1 MiB pass at once. The rest takes long enough for a fault.
			_, err := source.Set(ctx, "ballast/"+strconv.Itoa(i), []byte(strings.Repeat(rand.Text(), 2000)))
			must(t, "set", err)
		}
		delayClients(from)
		var transfers atomic.Int64
		var transferring sync.WaitGroup
		load, stop := context.WithCancel(ctx)
		defer transferring.Wait()
		defer stop()
		for worker := range 2 {
			transferring.Go(func() {
				for n := 0; load.Err() == nil; n++ {
					account := func(i int) []byte { return fmt.Appendf(nil, "account/%d", i%accounts) }
					_, err := source.Batch(load,
						api.Command{Op: api.OpIncrement, Key: account(n + worker), Delta: int64(-1 - n)},
						api.Command{Op: api.OpIncrement, Key: account(n + worker + 1 + n%7), Delta: int64(1 + n)})
					if err == nil {
						transfers.Add(1)
					}
					_ = sleep.For(load, 50*time.Millisecond)
				}
			})
		}
		awaitTransfers := func() {
			goal := transfers.Load() + accounts
			await.True(t, "transfers have succeeded", func() bool { return transfers.Load() >= goal })
		}
		// begin starts a backup, and returns when it has finished the given partition.
		begin := func(ctx context.Context, dir string, partition int, rate string) <-chan result {
			o, ended := operatorOf(t, from), make(chan result, 1)
			go func() { ended <- o.try(ctx, "", "backup", dir, "--continue", "--rate", rate, "--timeout", "2m") }()
			await.True(t, "the backup has made progress", func() bool {
				manifest, _ := os.ReadFile(filepath.Join(dir, "manifest.json"))
				return strings.Contains(string(manifest), fmt.Sprintf("partition-%d-", partition))
			})
			synctest.Wait()
			if len(ended) > 0 {
				t.Fatalf("the backup has ended before the fault: %+v", <-ended)
			}
			return ended
		}

		awaitTransfers()
		running, interrupt := context.WithCancel(ctx)
		defer interrupt()
		abandoned, dir := t.TempDir(), t.TempDir()
		first := begin(running, abandoned, 0, "64KiB")
		// The copy has what kill -9 would leave, while an interrupted kvctl cleans up.
		must(t, "copy the unfinished backup", os.CopyFS(dir, os.DirFS(abandoned)))
		interrupt()
		if got := <-first; got.code != session.ExitInterrupted {
			t.Fatalf("the interrupted backup: %+v", got)
		}
		awaitTransfers()
		second := begin(ctx, dir, 1, "512KiB")
		from.Kill(from.Map().Partitions[0].Primary)
		if got := <-second; got.code != session.ExitOK || strings.Contains(got.stdout+got.stderr, "copied again") {
			t.Fatalf("the repeated backup: %+v", got)
		}
		stop()

		to := kvtest.New(t, singleNode(2))
		operatorOf(t, to).run("restore", dir)
		var found, total int
		for item, err := range to.Client().Scan(ctx, "account/", client.ScanOptions{}) {
			must(t, "scan", err)
			balance, err := strconv.Atoi(string(item.Data))
			must(t, "read a balance", err)
			found, total = found+1, total+balance
		}
		if found != accounts || total != 0 {
			t.Errorf("the backup has %d accounts with a total of %d, want %d and 0", found, total, accounts)
		}
	})
}

// TestRestoreBringsUsersAndLockTokens moves a secure cluster through a bucket behind HTTPS.
func TestRestoreBringsUsersAndLockTokens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		start := func(token string, partitions int) *kvtest.Cluster {
			return kvtest.New(t, secure(singleNode(partitions), token))
		}
		join, otherJoin := identity.NewToken(), identity.NewToken()
		old, same, other := start(join, 4), start(join, 2), start(otherJoin, 1)
		service := secureBucket(t)
		owner := func(c *kvtest.Cluster, token string) operator {
			return operatorOf(t, c, append(service, "JOIN_TOKEN="+token)...)
		}
		user := func(c *kvtest.Cluster, token string) operator {
			return operatorOf(t, c, append(service, "KVCTL_TOKEN="+token)...)
		}
		oldOwner, otherOwner := owner(old, join), owner(other, otherJoin)
		clientOf := func(c *kvtest.Cluster, token string) *client.Client {
			return c.ClientWith(client.Config{Token: token})
		}
		lockToken := func(c *kvtest.Cluster, token string) uint64 {
			lock, err := clientOf(c, token).Lock(ctx, "job", 10*time.Second)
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

		app := oldOwner.createUser("app", "--role", "read-write", "--prefix", "app/")
		writer := oldOwner.createUser("writer", "--role", "read-write")
		_, err := clientOf(old, app).Set(ctx, "app/a", []byte("1"))
		must(t, "set", err)
		for token, want := range map[string]int{app: http.StatusForbidden, writer: http.StatusNoContent} {
			if status, answer := user(old, token).request("PUT", kvwire.PathMinEpoch, `{"min_epoch":3000}`); status != want {
				t.Errorf("raise the epochs: %d %s, want %d", status, answer, want)
			}
		}
		const place = "s3://backups/all"
		user(old, writer).refused("--users requires the admin role", "backup", "--users", place)
		oldOwner.run("backup", "--users", place)
		says(oldOwner.run("backup", "verify", place), "It has 2 users")
		old.Stop("node-1")
		old.Restart("node-1")
		old.WaitHealthy()
		last := lockToken(old, writer) // in a later epoch than the backup knows

		says(owner(same, join).run("restore", "--users", place), "^2 users restored, 0 existed already\n1 keys restored[^\n]*\n$")
		if next := lockToken(same, writer); next <= last {
			t.Errorf("token %d follows %d", next, last)
		}
		_, err = clientOf(same, app).Get(ctx, "app/a")
		must(t, "get with the old token", err)
		if _, err := clientOf(same, app).Get(ctx, "other"); !errors.Is(err, api.ErrForbidden) {
			t.Errorf("outside the user's prefix: %v", err)
		}

		// A backup of release 1001d72 has neither users nor an epoch.
		dir := filepath.Join(t.TempDir(), "backup")
		user(old, writer).run("backup", dir)
		manifest, err := os.ReadFile(filepath.Join(dir, "manifest.json"))
		must(t, "read", err)
		must(t, "write", os.WriteFile(filepath.Join(dir, "manifest.json"), regexp.MustCompile(`,\s*"epoch": \d+`).ReplaceAll(manifest, nil), 0o600))
		newWriter := otherOwner.createUser("writer", "--role", "read-write")
		otherOwner.refused("has no users", "restore", "--users", dir)
		says(user(other, newWriter).run("restore", dir), "warning: .*--tokens-above")
		says(otherOwner.run("restore", "--continue", "--tokens-above", strconv.FormatUint(last, 10), dir), "^0 keys restored")
		if next := lockToken(other, newWriter); next <= last {
			t.Errorf("token %d follows %d", next, last)
		}
		says(otherOwner.run("restore", "--continue", place), "backup's users are not restored")
		says(otherOwner.run("restore", "--continue", "--users", place), `(?s)1 users restored, 1 existed.*user "writer" already exists with different tokens.*a different JOIN_TOKEN`)
		lockToken(other, newWriter)
	})
}

// plainBucket starts a fake S3, and returns the variables for it.
func plainBucket(t *testing.T) []string {
	server := newServer(t, gofakes3.New(s3mem.New(), gofakes3.WithAutoBucket(true)).Server())
	server.Start()
	return []string{"AWS_ENDPOINT_URL=" + server.URL, "AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=secret", "AWS_EC2_METADATA_DISABLED=true"}
}

// secureBucket starts a fake S3 behind HTTPS that insists on its region. It returns the variables
// for it.
func secureBucket(t *testing.T) []string {
	fake := gofakes3.New(s3mem.New(), gofakes3.WithAutoBucket(true)).Server()
	server := newServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if signature := r.Header.Get("Authorization"); !strings.Contains(signature, "/eu-north-1/s3/") {
			t.Errorf("%s is signed with %q", r.URL, signature)
		}
		fake.ServeHTTP(w, r)
	}))
	server.StartTLS()
	bundle := filepath.Join(t.TempDir(), "ca.pem")
	must(t, "write", os.WriteFile(bundle, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	return []string{
		"AWS_ENDPOINT_URL_S3=" + server.URL, "AWS_ENDPOINT_URL=http://127.0.0.1:1", "AWS_REGION=", "AWS_DEFAULT_REGION=eu-north-1", "AWS_CA_BUNDLE=" + bundle,
		"AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=secret", "AWS_EC2_METADATA_DISABLED=true",
	}
}

// TestRestoreIntoMorePartitions follows the steps of the manual to a larger number of partitions.
func TestRestoreIntoMorePartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys = 100
		from, to := kvtest.New(t, singleNode(2)), kvtest.New(t, singleNode(32))
		source, restored := from.Client(), to.Client()
		for i := range keys {
			_, err := source.Set(t.Context(), "key-"+strconv.Itoa(i), []byte(strconv.Itoa(i)))
			must(t, "set", err)
		}

		place := t.TempDir()
		operatorOf(t, from).run("backup", place, "--users")
		operatorOf(t, to).run("restore", place, "--users")
		for i := range keys {
			if got, err := restored.Get(t.Context(), "key-"+strconv.Itoa(i)); err != nil || string(got.Data) != strconv.Itoa(i) {
				t.Fatalf("key-%d is %q, %v", i, got.Data, err)
			}
		}
	})
}
