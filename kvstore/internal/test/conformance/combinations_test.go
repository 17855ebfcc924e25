package conformance_test

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
)

var programCount = flag.Int("programs", 0, "number of programs that TestCombinationsAgainstRedis plays, from -seed on; 0 for the share of CI")

const (
	// programsPerBatch is the number of seeds whose programs share their clusters and their backups.
	programsPerBatch = 2500
	// referees is the number of programs that run at the same time, and so share their writes to the log.
	referees = 16
	// maxFailures ends a batch, because one fault often fails many programs.
	maxFailures = 5
	// maxAttempts is how often a program is played before a timeout counts as a failure.
	maxAttempts = 4
)

// Each seed draws a program, and with it all of these together: the commands, the way in, a pipeline, a
// transaction or a script around them, the database, the size of the collections, one partition or several,
// a time to live, the rights of the user, and the version of the protocol. Three nodes and Redis must give
// the same replies, and end with the same data. After a batch of programs, kvctl makes a backup, which must
// restore these data in another cluster.
func TestCombinationsAgainstRedis(t *testing.T) {
	t.Parallel()
	count := *programCount
	switch {
	case count > 0:
	case need.FewCases():
		count = 60
	default:
		count = 1000
	}
	end := *fuzzSeed + uint64(count)
	for first := *fuzzSeed; first < end && !t.Failed(); first += programsPerBatch {
		last := min(first+programsPerBatch, end) - 1
		var open, guarded []program
		for seed := first; seed <= last; seed++ {
			if p := drawProgram(seed, 0); p.guarded {
				guarded = append(guarded, p)
			} else {
				open = append(open, p)
			}
		}
		t.Run(fmt.Sprintf("seeds %d to %d without users", first, last), func(t *testing.T) { runBatch(t, open) })
		t.Run(fmt.Sprintf("seeds %d to %d with users", first, last), func(t *testing.T) { runBatch(t, guarded) })
	}
}

// batch is a cluster and a Redis server that play the same programs.
type batch struct {
	t         *testing.T
	nodes     []*testworld.World
	redisAddr string
	// joinToken and logins are empty for a cluster without users.
	joinToken string
	logins    map[user]identity.Login
	// These count equal replies, and the attempts that have timed out.
	replies, disturbed atomic.Int64

	mu sync.Mutex
	// waiting are the programs that no referee has begun, and played those whose data the store has.
	waiting []program
	played  []played
	// These count the programs that have ended early.
	diverged, failures int
}

// played is a program with the data that it has left in the store.
type played struct {
	program
	contents
}

func runBatch(t *testing.T, programs []program) {
	if len(programs) == 0 {
		t.Skip("no seed has drawn such a program")
	}
	b := &batch{t: t, redisAddr: startRedis(t), waiting: programs}
	// Redis then keeps collections of any size in order, and ends a wait soon.
	rawredis.Dial(t, b.redisAddr).Do(rawredis.Steps("CONFIG SET hash-max-listpack-entries 9999 hash-max-listpack-value 99999 " +
		"zset-max-listpack-entries 9999 zset-max-listpack-value 99999 hz 50"))
	if programs[0].guarded {
		b.joinToken = identity.NewToken()
	}
	// With two copies, each node lacks some partitions. A long lease spares a busy machine failovers.
	config := kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 6, ReplicationFactor: 2, LeaseDuration: 5 * time.Second}}
	b.nodes = testworld.StartCluster(t, config, testworld.OnLoopback(t), testworld.WithToken(b.joinToken))
	for _, w := range b.nodes {
		w.ForbidPanics()
	}
	b.createUsers()

	var running sync.WaitGroup
	for range min(referees, len(programs)) {
		running.Go(func() { t.Run("referee", b.referee) })
	}
	running.Wait()
	t.Logf("%d programs, %d equal replies; %d ended early with an intended difference, and %d attempts timed out",
		len(programs), b.replies.Load(), b.diverged, b.disturbed.Load())
	if b.diverged > 2+len(programs)/10 {
		t.Error("too little was compared")
	}
	if !t.Failed() {
		b.checkRestored(b.restore())
	}
}

// createUsers gives the store and Redis users with the same rights.
func (b *batch) createUsers() {
	var all []int
	for database := range api.Databases {
		all = append(all, database)
	}
	own := []string{tenantPrefix}
	users := []struct {
		api.User
		rules string
	}{
		{api.User{Name: string(owner), Role: api.RoleReadWrite}, "~* +@all"},
		{api.User{Name: string(tenant), Role: api.RoleReadWrite, Prefixes: own, Databases: all}, "~" + tenantPrefix + "* +@all"},
		{api.User{Name: string(reader), Role: api.RoleReadOnly, Prefixes: own, Databases: all}, "~" + tenantPrefix + "* +@all -@write"},
	}
	redis := rawredis.Dial(b.t, b.redisAddr)
	for _, u := range users {
		redis.Do(rawredis.Steps("ACL SETUSER " + u.Name + " on >secret " + u.rules))
	}
	if b.joinToken == "" {
		return
	}
	b.logins = map[user]identity.Login{}
	for _, u := range users {
		token := b.nodes[0].CreateUser(u.User)
		b.logins[user(u.Name)] = identity.Login{Token: token}
	}
	// A node that knows the last user knows all.
	for _, w := range b.nodes {
		newVisitor(b.t, b.nodes, b.logins).session(reader, w.RedisAddr)
	}
}

// referee plays programs until none is left.
func (b *batch) referee(t *testing.T) {
	r := newReferee(newVisitor(t, b.nodes, b.logins), b.redisAddr)
	for p, ok := b.next(); ok; p, ok = b.next() {
		left, err := r.play(p)
		for attempt := 1; attempt < maxAttempts && errors.Is(err, errDisturbed); attempt++ {
			t.Logf("seed %d is played again: %v", p.seed, err)
			b.disturbed.Add(1)
			r.hangUp()
			p = drawProgram(p.seed, attempt)
			left, err = r.play(p)
		}
		b.record(played{p, left}, err)
		if err != nil {
			r.hangUp()
		}
	}
	b.replies.Add(int64(r.replies))
}

func (b *batch) next() (p program, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.waiting) == 0 || b.failures >= maxFailures {
		return p, false
	}
	p = b.waiting[0]
	b.waiting = b.waiting[1:]
	return p, true
}

func (b *batch) record(p played, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case err == nil:
		b.played = append(b.played, p)
	case errors.Is(err, errDiverged):
		b.diverged++
		b.played = append(b.played, p)
	default:
		b.fail(p.program, err)
	}
}

// fail reports a program with its shortened lines, and saves the whole lines in a file.
func (b *batch) fail(p program, err error) {
	b.failures++
	var shortened, whole strings.Builder
	for _, s := range p.transcript() {
		fmt.Fprintf(&shortened, "  %s\n", abridge(s))
	}
	for _, s := range slices.Concat(loadScripts, p.transcript()) {
		fmt.Fprintln(&whole, s)
	}
	file := filepath.Join(os.TempDir(), fmt.Sprintf("program-%d.txt", p.seed))
	b.t.Errorf("seed %d (%s): %v\n%srepeat it with: go test ./kvstore/internal/test/conformance -run TestCombinationsAgainstRedis -seed %d -programs 1\nor by hand: redis-cli -p PORT < %s",
		p.seed, p.summary, err, &shortened, p.seed, file)
	if err := os.WriteFile(file, []byte(whole.String()), 0o644); err != nil {
		b.t.Error(err)
	}
}

// restore makes a backup of the cluster, and returns a new node that has restored it.
func (b *batch) restore() *testworld.World {
	dir := testdisk.TempDir(b.t)
	kvctl := func(w *testworld.World, joinToken string, args ...string) {
		cmd := exec.CommandContext(b.t.Context(), gobuild.Program(b.t, "cmd/kvctl"), args...)
		cmd.Env = []string{"KVCTL_ENDPOINTS=" + w.HTTPAddr, "JOIN_TOKEN=" + joinToken, "HOME=" + dir, "TMPDIR=" + dir, "GORACE=atexit_sleep_ms=0"}
		if out, err := cmd.CombinedOutput(); err != nil {
			b.t.Fatalf("kvctl %s: %v\n%s", args[0], err, out)
		}
	}
	backup := filepath.Join(dir, "backup")
	kvctl(b.nodes[0], b.joinToken, "backup", backup)
	restored := testworld.Start(b.t, testworld.OnLoopback(b.t))
	kvctl(restored, "", "restore", backup)
	return restored
}

// checkRestored compares the data of a node with those that the programs have left.
func (b *batch) checkRestored(restored *testworld.World) {
	s := newSession(restored.RawRedis())
	keys := 0
	for _, p := range b.played {
		keys += p.existing
		var got []rawredis.Value
		await.NoError(b.t, "the restored data", func() error {
			got = slices.Concat(s.send("3", p.reads...)...)
			return disturbance(got)
		})
		for i, read := range p.reads {
			if !sameAfterRestore(read.steps[0], p.replies[i], got[i]) && b.failures < maxFailures {
				b.fail(p.program, fmt.Errorf("after a restore, in database %s: %s\n before %.400q\n after  %.400q",
					read.database, read.steps[0], p.replies[i].Raw, got[i].Raw))
			}
		}
	}
	found := 0
	for database := range api.Databases {
		await.NoError(b.t, "the number of keys", func() error {
			size, err := strconv.Atoi(s.Do(rawredis.Steps(fmt.Sprint("SELECT ", database, ";DBSIZE")))[1].Text)
			found += size
			return err
		})
	}
	// The keys of an attempt that has timed out are unknown.
	if found < keys || found > keys && b.disturbed.Load() == 0 {
		b.t.Errorf("the programs have left %d keys, and the restore has written %d", keys, found)
	}
}

// sameAfterRestore allows two differences. A hash above 512 fields loses their order. An expiry travels as
// a time to live, so it moves by the time that the requests of kvctl take.
func sameAfterRestore(read rawredis.Step, before, after rawredis.Value) bool {
	switch {
	case read.Name() == "hgetall" && len(before.Items) > 2*512:
		return sameGroups(before, after, 2)
	case read.Name() == "pexpiretime":
		was, _ := strconv.ParseInt(before.Text, 10, 64)
		is, _ := strconv.ParseInt(after.Text, 10, 64)
		return max(was-is, is-was) < await.Timeout.Milliseconds()
	default:
		return equivalent(exchange{Step: read, ours: after, theirs: before})
	}
}
