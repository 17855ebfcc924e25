package main

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/johannesboyne/gofakes3"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/kvstore/objects"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// backupWriter is a running kvctl backup --follow.
type backupWriter struct {
	t         *testing.T
	output    *transcript
	interrupt context.CancelFunc
	exited    chan struct{}
	code      int
}

// follow starts a continuous backup, and waits until it has a cut.
func (o operator) follow(destination string, flags ...string) *backupWriter {
	o.t.Helper()
	ctx, cancel := context.WithCancel(o.t.Context())
	w := &backupWriter{t: o.t, output: &transcript{}, interrupt: cancel, exited: make(chan struct{})}
	go func() {
		defer close(w.exited)
		args := append([]string{"backup", "--follow", destination}, flags...)
		w.code = run(ctx, args, o.getenv, o.dial, strings.NewReader(""), w.output, w.output)
	}()
	o.t.Cleanup(func() { <-w.exited })
	w.awaitText("can be restored", "Continuing")
	return w
}

// awaitText waits until the output has one of the texts.
func (w *backupWriter) awaitText(texts ...string) {
	w.t.Helper()
	for began := time.Now(); time.Since(began) < 2*time.Minute; <-time.After(100 * time.Millisecond) {
		if slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(w.output.String(), text) }) {
			return
		}
	}
	w.t.Fatalf("the backup does not say %q:\n%s", texts, w.output)
}

func (w *backupWriter) stop() {
	w.t.Helper()
	w.interrupt()
	<-w.exited
	if w.code != session.ExitOK {
		w.t.Errorf("the backup has exited with %d:\n%s", w.code, w.output)
	}
}

// afterACut returns a time at which a backup with the default interval has all earlier writes, and no later one.
func afterACut() string {
	<-time.After(6 * time.Second)
	defer func() { <-time.After(time.Second) }()
	return time.Now().Format(time.RFC3339Nano)
}

// spanKinds returns the first word of each span that backup verify lists.
func spanKinds(output string) (kinds []string) {
	for line := range strings.Lines(output) {
		if words := strings.Fields(line); len(words) == 3 {
			kinds = append(kinds, words[0])
		}
	}
	return kinds
}

func filesMatching(t *testing.T, pattern ...string) []string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(pattern...))
	must(t, "glob", err)
	return names
}

func TestADeletedPrefixReturnsAsItWasBeforeTheMistake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, dir := operatorOf(t, kvtest.New(t, threeNodes(4))), t.TempDir()
		o.run("set", "user/old", "in the full backup")
		o.run("set", "user/left", "deleted on purpose")
		writer := o.follow(dir)
		o.run("set", "user/new", "in the changes")
		o.run("del", "user/left")
		o.run("set", "other", "deleted later")
		before := afterACut()
		o.run("del", "--prefix", "user/")
		o.run("del", "other")
		afterACut()

		o.failsWith(session.ExitError, "restore --prefix user/ "+dir, "no key with the prefix")
		o.says("restore --prefix user/ --until "+before+" "+dir, "Restoring the store as it was at 2000-", "2 keys restored")
		o.says("get user/old", "in the full backup")
		o.says("get user/new", "in the changes")
		o.says("count", "2")
		o.says("restore --prefix user/ --until 8s "+dir, "2 existed already")
		o.failsWith(session.ExitError, "restore --prefix user/ --until 1h "+dir, "before the first moment", "use --until 2000-")
		o.failsWith(session.ExitUsage, "restore --prefix user/ --until 2000-01-01 "+dir, "--until", "add a time")
		o.failsWith(session.ExitUsage, "restore --continue --until 8s "+dir, "that the interrupted restore has printed")
		o.failsWith(session.ExitError, "restore --continue "+dir, "--continue needs --until")
		writer.stop()
	})
}

func TestEachMomentHasItsCollectionsDatabasesAndTTLs(t *testing.T) {
	need.FullSpeed(t)
	synctest.Test(t, func(t *testing.T) {
		from := kvtest.New(t, singleNode(2))
		o, kv, dir := operatorOf(t, from), from.Client(), t.TempDir()
		runCommands(t, kv, withElements("RPUSH queue", severalParts, "job-#"))
		writer := o.follow(dir, "--full-every", "10s")
		moments := map[string]map[string]string{}
		for _, change := range []func(){
			func() { fillWithCollections(t, kv) },
			func() {
				runCommands(t, kv, []string{"LSET", "queue", "700", "edited"}, []string{"RENAME", "set", "renamed"}, []string{"PERSIST", "app/user"})
				runCommands(t, kv.Database(7), []string{"ZREMRANGEBYRANK", "ranking", "0", "600"}, []string{"SET", "app/list", "now a string", "EX", "3600"})
			},
			func() { deleteEverything(t, kv) },
		} {
			change()
			moments[afterACut()] = contentOf(t, kv)
		}
		writer.stop()
		o.says("backup verify "+dir, "All files are intact")

		for moment, want := range moments {
			to := kvtest.New(t, singleNode(3))
			operatorOf(t, to).run("restore", dir, "--until", moment)
			wantContent(t, moment, to.Client(), want)
		}
		first := slices.Min(slices.Collect(maps.Keys(moments)))
		o.says("restore --prefix app/ --db 7 --until "+first+" "+dir, "2 keys restored")
		wantContent(t, "the prefix", kv, map[string]string{"7 app/hash": moments[first]["7 app/hash"], "7 app/list": moments[first]["7 app/list"]})
	})
}

func TestATimerThatWasPendingAtAMomentFiresOnceAfterItsRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		newBank := func() (*kvtest.Cluster, func(amount int) int) {
			app := objects.NewApp()
			accounts := objects.Define[int](app, "account")
			interest := objects.Method(accounts, "interest", func(_ *objects.Call, balance *int, amount int) (int, error) {
				*balance += amount
				return *balance, nil
			})
			book := objects.Method(accounts, "book", func(c *objects.Call, balance *int, amount int) (int, error) {
				*balance += amount
				if amount > 0 {
					interest.SetTimer(c, "interest", 30*time.Second, 1)
				}
				return *balance, nil
			})
			config := singleNode(2)
			config.Open = app.Open
			return kvtest.New(t, config), func(amount int) int {
				balance, err := book.Call(t.Context(), "ann", amount)
				must(t, "book", err)
				return balance
			}
		}
		from, book := newBank()
		dir := t.TempDir()
		writer := operatorOf(t, from).follow(dir)
		book(100)
		before := afterACut()
		book(-70)
		<-time.After(time.Minute)
		writer.stop()

		to, book := newBank()
		operatorOf(t, to).run("restore", dir, "--until", before)
		<-time.After(time.Minute)
		if balance := book(0); balance != 101 {
			t.Errorf("the balance is %d", balance)
		}
	})
}

func TestADBHasNoContinuousBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		newDBApplication(t, 2, map[string]string{"key": "value"}).exits(session.ExitError, "--follow needs the store", "backup", "--follow", t.TempDir())
	})
}

func TestAMomentHasTheUsersOfItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const joinToken = "a-join-token-that-is-long-enough-for-a-cluster"
		newCluster := func() operator {
			return operatorOf(t, kvtest.New(t, secure(singleNode(1), joinToken)), "JOIN_TOKEN="+joinToken)
		}
		o, dir := newCluster(), filepath.Join(t.TempDir(), "backup")
		reader := operatorOf(t, o.cluster, "KVCTL_TOKEN="+o.createUser("reader", "--role", "read-only"))
		reader.failsWith(session.ExitAuthentication, "backup --follow --users "+dir, "admin")
		if _, err := os.Stat(dir); err == nil {
			t.Error("the rejected backup has created its directory")
		}
		unprivileged := reader.follow(t.TempDir())
		writer := o.follow(dir, "--users")
		early := afterACut()
		o.createUser("later", "--role", "read-only")
		<-time.After(time.Minute)
		afterACut()
		writer.stop()
		unprivileged.stop()

		newCluster().says("restore --users --until "+early+" "+dir, "1 users restored")
		newCluster().says("restore --users "+dir, "2 users restored")
	})
}

func TestAStoppedWriterLeavesAGapOnlyIfKeysHaveChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, dir := operatorOf(t, kvtest.New(t, singleNode(2))), t.TempDir()
		o.run("set", "k/1", "v")
		o.follow(dir).stop()
		<-time.After(time.Minute)
		idle := afterACut()
		o.follow(dir).stop()

		o.run("set", "k/2", "v")
		<-time.After(time.Minute)
		missed := afterACut()
		writer := o.follow(dir)
		writer.awaitText("the backup has a gap")
		writer.stop()
		if kinds := spanKinds(o.run("backup", "verify", "--list", dir)); !slices.Equal(kinds, []string{"restorable", "gap", "restorable"}) {
			t.Errorf("the spans are %q", kinds)
		}
		o.says("restore --prefix k/ --until "+idle+" "+dir, "1 existed already")
		o.failsWith(session.ExitError, "restore --prefix k/ --until "+missed+" "+dir, "in a gap", "for the moment before the gap")

		<-time.After(15 * time.Second)
		o.says("restore --prefix k/ --until 1s "+dir, "before --until")
		<-time.After(30 * time.Second)
		o.failsWith(session.ExitError, "restore --prefix k/ --until 1s "+dir, "the backup ends at", "omit --until")
		o.says("restore --prefix k/ --until now "+dir, "2 existed already", "the backup has no later write")
		o.says("backup verify "+dir, "no recent cut")
	})
}

func TestOnlyOneWriterOfOneClusterGetsADestination(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, dir, full := operatorOf(t, kvtest.New(t, threeNodes(2))), t.TempDir(), t.TempDir()
		stranger := operatorOf(t, kvtest.New(t, singleNode(2)))
		o.run("backup", full)
		writer := o.follow(dir)
		before := harness.Files(t, filepath.Dir(dir))
		o.failsWith(session.ExitError, "backup --follow "+dir, "another kvctl is writing")
		o.failsWith(session.ExitError, "backup "+dir, "has a continuous backup")
		o.failsWith(session.ExitError, "backup --follow "+full, "without --follow")
		o.failsWith(session.ExitError, "restore --until 1s "+full, "without --follow")
		stranger.failsWith(session.ExitError, "backup --follow "+dir, "another cluster")
		for path, content := range harness.Files(t, filepath.Dir(dir)) {
			if before[path] != content {
				t.Errorf("%s was written", path)
			}
		}
		writer.stop()
	})
}

// Another writer can claim a backup while the first one is paused.
func TestAWriterThatWasReplacedExits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, dir := operatorOf(t, kvtest.New(t, singleNode(2))), t.TempDir()
		writer := o.follow(dir)
		manifest := filepath.Join(dir, "manifest.json")
		text, err := os.ReadFile(manifest)
		must(t, "read", err)
		claimed := strings.Replace(string(text), `"writer":"`, `"writer":"other`, 1)
		must(t, "claim", os.WriteFile(manifest, []byte(claimed), 0o600))

		o.run("set", "key", "value")
		writer.awaitText("has claimed")
		<-writer.exited
		if text, _ := os.ReadFile(manifest); writer.code != session.ExitError || string(text) != claimed {
			t.Errorf("the writer has exited with %d, and the manifest is %s", writer.code, text)
		}
	})
}

func TestTheRetentionKeepsWhatItsOldestMomentNeeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, dir := operatorOf(t, kvtest.New(t, singleNode(2))), t.TempDir()
		foreign := filepath.Join(dir, "notes.txt")
		must(t, "write", os.WriteFile(foreign, nil, 0o600))
		o.follow(dir, "--retain", "50s").stop()
		writer := o.follow(dir, "--full-every", "20s") // it keeps the retention
		var moments []string
		for i := range 20 {
			o.run("set", fmt.Sprint("k/", i), "v")
			moments = append(moments, afterACut())
			if oldest := i - 7; oldest >= 0 { // it is 50 seconds old
				o.says("restore --prefix k/ --until "+moments[oldest]+" "+dir, fmt.Sprint(" ", oldest+1, " existed already"))
			}
		}
		writer.stop()
		o.failsWith(session.ExitError, "restore --prefix k/ --until "+moments[5]+" "+dir, "before the first moment")
		if folders := filesMatching(t, dir, "2000*"); len(folders) > 4 || len(filesMatching(t, foreign)) == 0 {
			t.Errorf("the destination has %q", filesMatching(t, dir, "*"))
		}
		o.says("backup verify "+dir, "All files are intact")
	})
}

func TestTheRetentionKeepsTheLastIntactFullBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, dir := operatorOf(t, kvtest.New(t, singleNode(1))), t.TempDir()
		o.run("set", "key", "value")
		writer := o.follow(dir, "--full-every", "60s", "--retain", "20s")
		early := afterACut()
		<-time.After(time.Minute)
		must(t, "remove", os.Remove(filesMatching(t, dir, "*", "partition-*")[1]))
		writer.awaitText("stay for now")
		o.says("restore --prefix key --until "+early+" "+dir, "1 existed already")
		got := o.try(t.Context(), "", "backup", "verify", dir)
		if kinds := spanKinds(got.stdout); got.code != session.ExitError || !slices.Equal(kinds, []string{"restorable", "unreadable"}) {
			t.Errorf("%+v", got)
		}

		writer.awaitText("Deleted the moments")
		o.says("backup verify "+dir, "All files are intact")
		writer.stop()
	})
}

func TestVerifyNamesTheMomentsThatNeedACorruptedFile(t *testing.T) {
	for name, tc := range map[string]struct {
		pattern string
		want    []string
	}{
		"changes": {"changes-*", []string{"restorable", "unreadable", "restorable"}},
		"index":   {"index-*", []string{"unreadable", "restorable"}},
	} {
		runInBubble(t, name, func(t *testing.T) {
			o, dir := operatorOf(t, kvtest.New(t, singleNode(1))), t.TempDir()
			writer := o.follow(dir, "--full-every", "20s")
			o.run("set", "key", "value")
			affected := afterACut()
			<-time.After(20 * time.Second)
			writer.stop()
			file := filesMatching(t, dir, "*", tc.pattern)[0]
			must(t, "truncate", os.Truncate(file, 20))

			got := o.try(t.Context(), "", "backup", "verify", dir)
			if got.code != session.ExitError || !slices.Equal(spanKinds(got.stdout), tc.want) || !strings.Contains(got.stderr, filepath.Base(file)) {
				t.Errorf("%+v", got)
			}
			o.failsWith(session.ExitError, "restore --prefix key --until "+affected+" "+dir, "corrupted")
			o.says("restore --prefix key "+dir, "1 existed already")
		})
	}
}

func TestAWriterReplacesABackupThatLacksAFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, dir := operatorOf(t, kvtest.New(t, singleNode(1))), t.TempDir()
		writer := o.follow(dir)
		o.run("set", "key", "value")
		afterACut()
		writer.stop()
		must(t, "remove", os.Remove(filesMatching(t, dir, "*", "changes-*")[0]))
		o.failsWith(session.ExitError, "restore --prefix key "+dir, "kvctl backup verify lists")

		writer = o.follow(dir)
		writer.awaitText("the last cut cannot be restored")
		writer.awaitText("The full backup is complete")
		writer.stop()
		o.says("restore --prefix key "+dir, "1 existed already")
	})
}

func TestAWriterContinuesAnOlderCopyOfItsDestination(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, dir, older := operatorOf(t, kvtest.New(t, singleNode(1))), t.TempDir(), t.TempDir()
		writer := o.follow(dir)
		must(t, "copy", os.CopyFS(older, os.DirFS(dir)))
		o.run("set", "k/1", "value")
		afterACut()
		must(t, "remove", os.RemoveAll(dir))
		must(t, "replace", os.Rename(older, dir))
		o.run("set", "k/2", "value")
		writer.awaitText("current again")
		writer.stop()
		o.says("restore --prefix k/ "+dir, "2 existed already")
	})
}

// A mount point stays as an empty directory while its disk is gone.
func TestAWriterOutlastsADiskThatIsUnmounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, dir := operatorOf(t, kvtest.New(t, singleNode(2))), filepath.Join(t.TempDir(), "mount")
		writer := o.follow(dir)
		must(t, "unmount", os.Rename(dir, dir+".disk"))
		must(t, "mkdir", os.Mkdir(dir, 0o700))
		o.run("set", "key", "value")
		writer.awaitText("bring the destination back")
		must(t, "remove", os.RemoveAll(dir))
		must(t, "mount", os.Rename(dir+".disk", dir))
		writer.awaitText("current again")
		writer.stop()
		o.says("restore --prefix key "+dir, "1 existed already")
	})
}

// operatorOf returns an operator with the settings for the bucket.
func (s *fakeS3) operatorOf(c *kvtest.Cluster) operator {
	return operatorOf(s.t, c, "AWS_ENDPOINT_URL_S3="+s.url, "AWS_ACCESS_KEY_ID="+fakeKeyID, "AWS_SECRET_ACCESS_KEY="+fakeSecret)
}

func TestAContinuousBackupInABucket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s3 := newFakeS3(t)
		var requests atomic.Int64
		var rejectsManifest atomic.Bool
		s3.setRule(func(w http.ResponseWriter, r *http.Request) {
			requests.Add(1)
			if rejectsManifest.Load() && r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "manifest.json") {
				refuseAsS3(w, http.StatusServiceUnavailable, "SlowDown")
				return
			}
			s3.store.ServeHTTP(w, r)
		})
		count := func(part string) (n int) {
			list, err := s3.objects.ListBucket(fakeBucket, nil, gofakes3.ListBucketPage{})
			must(t, "list", err)
			for _, object := range list.Contents {
				if strings.Contains(object.Key, part) {
					n++
				}
			}
			return n
		}
		o := s3.operatorOf(kvtest.New(t, singleNode(2)))
		writer := o.follow(bucketPlace)
		afterACut() // the first audit
		requests.Store(0)
		<-time.After(11 * time.Minute)
		if n := requests.Load(); n != 4 {
			t.Errorf("an idle cluster has caused %d requests in 11 minutes", n)
		}

		rejectsManifest.Store(true)
		o.run("set", "key", "value")
		writer.awaitText("has stored no cut for")
		rejectsManifest.Store(false)
		writer.awaitText("the backup has a gap")
		if n := count("changes-"); n != 1 {
			t.Errorf("the bucket has %d files with changes", n)
		}
		writer.stop()

		writer = o.follow(bucketPlace, "--full-every", "10m", "--retain", "10s")
		writer.awaitText("shortens the retention from 168h0m0s to 10s")
		writer.awaitText("Deleted the moments")
		writer.stop()
		if changes, snapshots := count("changes-"), count("partition-"); changes != 0 || snapshots != 2 {
			t.Errorf("the bucket has %d files with changes, and %d snapshots", changes, snapshots)
		}
		o.says("restore --prefix key "+bucketPlace, "1 existed already")
	})
}

func TestCutsGoOnWhileAFullBackupFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s3 := newFakeS3(t)
		o := s3.operatorOf(kvtest.New(t, singleNode(1)))
		writer := o.follow(bucketPlace, "--full-every", "10s")
		s3.setRule(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPut && strings.Contains(r.URL.Path, "partition-") {
				refuseAsS3(w, http.StatusForbidden, "AccessDenied")
				return
			}
			s3.store.ServeHTTP(w, r)
		})
		writer.awaitText("AccessDenied")
		o.run("set", "key", "value")
		o.says("restore --prefix key --until "+afterACut()+" "+bucketPlace, "1 existed already")
		writer.stop()
	})
}

func TestFlagsThatDoNotFitAContinuousBackup(t *testing.T) {
	for flags, want := range map[string]string{
		"--retain 7d":                   "add --follow",
		"--follow --continue":           "omit --continue",
		"--follow --split-transactions": "omit --split-transactions",
		"--follow --interval 100ms":     "use 1s to 1m",
		"--follow --full-every 0":       "--full-every is 0s",
		"--follow --retain 0":           "--retain is 0s",
	} {
		synctest.Test(t, func(t *testing.T) {
			operatorOf(t, kvtest.New(t, singleNode(1))).failsWith(session.ExitUsage, "backup "+t.TempDir()+" "+flags, want)
		})
	}
}

// A continuous backup has the heads and pages of collections as the nodes stored them, so later releases must
// still read these. Never record this backup again. It has a list in its snapshot, and the rest in its changes.
func TestAContinuousBackupOfFormat6Restores(t *testing.T) {
	need.FullSpeed(t)
	synctest.Test(t, func(t *testing.T) {
		original, restored := kvtest.New(t, singleNode(1)).Client(), kvtest.New(t, singleNode(2))
		runCommands(t, original, withElements("RPUSH queue", severalParts, "job-#"), []string{"LSET", "queue", "700", "edited"})
		fillWithCollections(t, original)
		operatorOf(t, restored).run("restore", filepath.Join("testdata", "continuous-format-6"))
		wantContent(t, "restored", restored.Client(), contentOf(t, original))
	})
}

func TestAWriterOutlastsAPartitionThatIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := kvtest.New(t, unreplicated())
		o, dir := operatorOf(t, cluster), t.TempDir()
		writer := o.follow(dir)
		down := cluster.WaitPrimary("elsewhere")
		key := "k"
		for cluster.WaitPrimary(key) == down {
			key += "k"
		}
		cluster.Kill(down)
		writer.awaitText("is delayed")
		o.run("set", key, "value")
		<-time.After(40 * time.Second)
		cluster.Restart(down)
		writer.awaitText("the backup has a gap")
		writer.awaitText("current again")
		writer.stop()
		o.says("restore --prefix k "+dir, "1 existed already")
	})
}

// The log of a new replica begins at its snapshot, and so after the position of a writer that lags.
func TestAMigrationLosesNoChangesThatAnotherReplicaHas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := threeNodes(4)
		config.Options = func(_ *clusterkit.Options, store *kvstore.Options) { store.LogRetainBytes = 1 }
		cluster := kvtest.New(t, config)
		o, kv, dir := operatorOf(t, cluster), cluster.Client(), t.TempDir()
		const keys = 20
		write := func(prefix string) {
			for i := range keys {
				_, err := kv.Set(t.Context(), fmt.Sprint(prefix, i), nil)
				must(t, "set", err)
			}
			<-time.After(15 * time.Second)
		}
		write("old/")
		for _, id := range cluster.IDs() { // the logs lose their first entries, so a new replica needs a snapshot
			cluster.Stop(id)
			cluster.Restart(id)
			cluster.WaitHealthy()
		}
		write("new/")
		o.follow(dir).stop()
		write("k/")
		cluster.Add("node-4")
		cluster.WaitFor("node-4 is a primary", func(m *clusterkit.Map) bool {
			return slices.ContainsFunc(m.Partitions, func(p clusterkit.Partition) bool { return p.Primary == "node-4" })
		})
		writer := o.follow(dir)
		afterACut()
		writer.stop()
		if strings.Contains(writer.output.String(), "copied again") {
			t.Errorf("the backup says:\n%s", writer.output)
		}
		o.says("restore --prefix k/ "+dir, fmt.Sprint(keys, " existed already"))
	})
}
