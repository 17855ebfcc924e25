package tracking

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// world is a cluster with two partitions. The first has the keys that begin with a.
type world struct {
	t       *testing.T
	tracker *Tracker

	mu   sync.Mutex
	logs [2]log
}

// log is a partition, and also its tail.
type log struct {
	world *world
	head  partition.Position
	// unreported are committed. report is nil without a tail.
	unreported []watch.Written
	report     func([]watch.Written)
	// downSince is set while the primary does not answer.
	downSince time.Time
}

func inWorld(t *testing.T, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t}
		for i := range w.logs {
			w.logs[i] = log{world: w, head: partition.Position{Epoch: 1, LSN: 1}}
		}
		m := &clusterkit.Map{Partitions: make([]clusterkit.Partition, len(w.logs))}
		w.tracker = New(w, func() *clusterkit.Map { return m })
		t.Cleanup(func() {
			if w.tracker.Close(); w.tracker.remembered != 0 || w.tracker.queued != 0 || !w.tracker.prefixes.empty() || w.tails() != 0 {
				t.Errorf("left behind: %d bytes of reads, %d queued, %d tails", w.tracker.remembered, w.tracker.queued, w.tails())
			}
		})
		test(w)
	})
}

func (w *world) Partition(key []byte) (int, error) { return min(1, int(key[0]-'a')), nil }

func (w *world) Tail(_ context.Context, id int, report func([]watch.Written)) (Tail, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	l := &w.logs[id]
	if !l.downSince.IsZero() {
		return nil, errors.New("no answer")
	}
	l.report, l.unreported = report, nil
	return l, nil
}

func (l *log) Current() time.Time {
	l.world.mu.Lock()
	defer l.world.mu.Unlock()
	if l.downSince.IsZero() {
		return time.Now()
	}
	return l.downSince
}

func (l *log) Committed() partition.Position { return l.head }

func (l *log) Close() {
	l.world.mu.Lock()
	defer l.world.mu.Unlock()
	l.report = nil
}

func (w *world) tails() (n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, l := range w.logs {
		if l.report != nil {
			n++
		}
	}
	return n
}

func (w *world) setDown(id int, since time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.logs[id].downSince = since
}

// commit writes keys, and leaves their report for later.
func (w *world) commit(keys ...string) {
	for _, key := range keys {
		id, _ := w.Partition([]byte(key))
		l := &w.logs[id]
		l.head.LSN++
		l.unreported = append(l.unreported, watch.Written{At: l.head, Keys: [][]byte{command.UserKey([]byte(key))}})
	}
}

// write writes keys, and reports all writes.
func (w *world) write(keys ...string) {
	w.commit(keys...)
	for i := range w.logs {
		w.mu.Lock()
		l := w.logs[i]
		w.logs[i].unreported = nil
		w.mu.Unlock()
		if l.report != nil {
			l.report(l.unreported)
		}
	}
}

func (*world) pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

type cache struct {
	*Client
	t      *testing.T
	closed atomic.Bool
}

func (w *world) connect(options string, rights Permissions) *cache {
	c := &cache{t: w.t}
	c.Client = w.tracker.NewClient(Conn{Task: task.New(), Wake: func() {}, Close: func() { c.closed.Store(true) }}, rights)
	w.t.Cleanup(c.Close)
	o, err := ParseOptions(words(options))
	if err == nil {
		o, err = o.After(nil)
	}
	if err != nil {
		w.t.Fatal(err)
	}
	c.SetOptions(o)
	return c
}

func words(text string) (a message.Args) {
	for word := range strings.FieldsSeq(text) {
		a = append(a, []byte(word))
	}
	return a
}

func (c *cache) read(keys string) { c.Read(slices.Values(words(keys))) }

func (c *cache) begin(text string) *Writes {
	writes, a := c.NewWrites(false), words(text)
	writes.Add(0, command.Lookup(a[0]), a)
	return writes
}

// want takes the invalidations. A star stands for all keys.
func (c *cache) want(want string) {
	c.t.Helper()
	keys, all := c.Take()
	if slices.Sort(keys); all {
		keys = append(keys, "*")
	}
	if got := strings.Join(keys, " "); got != want {
		c.t.Errorf("invalidated %q, want %q", got, want)
	}
}

func TestReadIsInvalidatedOnceByALaterWrite(t *testing.T) {
	inWorld(t, func(w *world) {
		first, second, third := w.connect("", nil), w.connect("", nil), w.connect("", nil)
		first.read("a b")
		w.commit("a")
		first.read("a") // the cache may still have the first reply
		second.read("a")
		third.read("a")
		w.write("a2", "b2")
		first.want("a")
		second.want("")
		w.write("a", "a")
		first.want("")
		second.want("a")
		third.want("a")
	})
}

func TestTailsRunOnlyWhileKeysAreCached(t *testing.T) {
	inWorld(t, func(w *world) {
		c := w.connect("OPTIN", nil)
		if w.tails() != 0 || w.tracker.checking {
			t.Error("the tracker works for a client that has read nothing")
		}
		c.read("a")
		if w.pass(time.Hour); w.tails() != 1 {
			t.Errorf("%d tails for one key", w.tails())
		}
		w.write("a")
		c.want("a")
		if w.pass(keepIdle + time.Second); w.tails() != 0 || w.tracker.checking {
			t.Error("the tracker works although no key is cached")
		}
	})
}

func TestSilentPrimaryEndsTheCachingOfItsKeys(t *testing.T) {
	inWorld(t, func(w *world) {
		reader, listener := w.connect("", nil), w.connect("BCAST", nil)
		reader.read("a1 a2 b")
		w.setDown(0, time.Now())
		w.pass(maxSilence + checkEvery)
		reader.want("a1 a2")
		listener.want("*")

		reader.read("a1")
		reader.want("a1")
		w.pass(checkEvery)
		listener.want("*")

		w.commit("a1") // no tail reports this
		w.setDown(0, time.Time{})
		w.pass(checkEvery)
		listener.want("*")
		w.pass(checkEvery) // the tail has started after the last invalidation
		listener.want("*")

		reader.read("a1")
		w.pass(time.Minute)
		reader.want("")
		w.write("a1", "b")
		reader.want("a1 b")
		listener.want("a1 b")
	})
}

func TestBroadcastReportsLaterWritesWithItsPrefixes(t *testing.T) {
	inWorld(t, func(w *world) {
		w.connect("", nil).read("a")
		w.commit("a:earlier")
		c := w.connect("BCAST PREFIX a: PREFIX b:long", nil)
		w.write("a", "a:", "a:1", "b:lo", "b:longer")
		c.want("a: a:1 b:longer")
	})
}

// user may read the keys with one prefix. It is deleted if that is empty.
type user struct{ prefix atomic.Value }

func (u *user) User() api.User {
	if prefix := u.prefix.Load().(string); prefix != "" {
		return api.User{Role: api.RoleReadOnly, Prefixes: []string{prefix}}
	}
	return api.User{}
}

func TestUserLearnsOnlyOfKeysThatItMayRead(t *testing.T) {
	for _, options := range []string{"", "BCAST"} {
		inWorld(t, func(w *world) {
			u := &user{}
			u.prefix.Store("a")
			c := w.connect(options, u)
			if options == "" {
				c.read("a1 a2 b")
			}
			w.write("a1", "b")
			c.want("a1")
			u.prefix.Store("b")
			w.write("a2")
			c.want("*")
			u.prefix.Store("")
			w.pass(checkEvery)
			c.want("*")
			c.read("a1 b")
			w.write("a1", "b")
			c.want("")
		})
	}
}

func TestUserLearnsOnlyOfItsDatabases(t *testing.T) {
	inWorld(t, func(w *world) {
		u := &user{} // with a prefix, it has only database 0
		u.prefix.Store("a")
		reader, listener, admin := w.connect("", u), w.connect("BCAST", u), w.connect("", nil)
		reader.read("a")
		admin.read("a")
		w.logs[0].report([]watch.Written{{At: partition.Position{Epoch: 2}, Keys: [][]byte{command.StoredKey(1, []byte("a"))}}})
		reader.want("")
		listener.want("")
		admin.want("a")
	})
}

func TestFullTablesInvalidateEarly(t *testing.T) {
	inWorld(t, func(w *world) {
		const size = api.MaxKeyBytes + readOverhead
		caches, cached := []*cache{w.connect("", nil), w.connect("", nil), w.connect("", nil)}, map[string]bool{}
		key := make([]byte, api.MaxKeyBytes)
		for i, c := range caches {
			for n := range maxClientRemembered/size + 50 {
				copy(key, fmt.Sprintf("%c%d%05d", 'a'+n%2, i, n))
				c.Read(slices.Values([][]byte{key}))
				cached[string(key[:7])] = true
				for _, c := range caches {
					keys, _ := c.Take()
					for _, key := range keys {
						delete(cached, key[:7])
					}
				}
			}
			if want := min((i+1)*(maxClientRemembered/size), maxRemembered/size); len(cached) != want || w.tracker.remembered != want*size {
				t.Errorf("%d clients cache %d keys, of which the node knows %d, want %d", i+1, len(cached), w.tracker.remembered/size, want)
			}
		}
	})
}

func TestAKeyCountsOnceForAllItsClients(t *testing.T) {
	for _, options := range []string{"", "BCAST"} {
		inWorld(t, func(w *world) {
			var keys []string
			for i := range 100 {
				keys = append(keys, fmt.Sprintf("a%04000d", i))
			}
			var caches []*cache
			for range 100 { // a copy for each would take 40 MB
				c := w.connect(options, nil)
				if options == "" {
					c.read(strings.Join(keys, " "))
				}
				caches = append(caches, c)
			}
			caches[0].want("")
			w.write(keys...)
			for i, c := range caches {
				if got, all := c.Take(); all || !slices.Equal(got, keys) {
					t.Fatalf("with options %q, client %d has %d invalidations, and lost its whole cache: %t", options, i, len(got), all)
				}
			}
		})
	}
}

func TestSlowClientLosesItsCacheAndThenItsConnection(t *testing.T) {
	inWorld(t, func(w *world) {
		slow, key := w.connect("BCAST", nil), strings.Repeat("a", api.MaxKeyBytes)
		w.write(slices.Repeat([]string{key}, 1+maxClientQueued/len(key))...)
		slow.want("*")
		w.write("b")
		if w.pass(maxDelay - checkEvery); slow.closed.Load() {
			t.Error("the connection was closed early")
		}
		if w.pass(2 * checkEvery); !slow.closed.Load() {
			t.Error("the connection stays open")
		}
	})
}

func TestTooManyPrefixesAreRefused(t *testing.T) {
	for _, text := range []string{strings.Repeat("PREFIX a ", 10*maxPrefixes), "PREFIX " + strings.Repeat("a", maxPrefixBytes+1)} {
		o, err := ParseOptions(words("BCAST " + text))
		if err == nil {
			_, err = o.After(nil)
		}
		if err == nil || !strings.Contains(err.Error(), "use fewer or shorter ones") {
			t.Errorf("%.20s: %v", text, err)
		}
	}
}

// Own writes succeed or fail, between writes of another client, and reports come at any time.
func TestNoLoopHidesExactlyTheOwnWrites(t *testing.T) {
	for seed := range uint64(200) {
		inWorld(t, func(w *world) {
			random := rand.New(rand.NewPCG(seed, 0))
			c, foreign := w.connect([]string{"NOLOOP", "NOLOOP BCAST"}[seed%2], nil), false
			if seed%2 == 0 {
				c.read("a")
			}
			var ends []func()
			for range 8 {
				switch random.IntN(8) {
				case 0:
					w.commit("a")
					foreign = true
				case 1, 2:
					w.write()
				case 3, 4:
					if len(ends) > 0 {
						ends[0]()
						ends = ends[1:]
					}
				default:
					writes, stored := c.begin("SETNX a x"), random.IntN(2) == 0
					if stored {
						w.commit("a")
					}
					ends = append(ends, func() { writes.End(message.Flag(stored)) })
				}
			}
			for _, end := range ends {
				end()
			}
			w.write()
			if keys, _ := c.Take(); len(keys) > 0 != foreign {
				t.Errorf("seed %d: another client has written: %v, invalidated: %q", seed, foreign, keys)
			}
		})
	}
}
