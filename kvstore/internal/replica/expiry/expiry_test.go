package expiry

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/wait"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

const budget = 256 << 10

// world is a node with one replica, in the time of a synctest bubble.
type world struct {
	t        *testing.T
	expirer  *Expirer
	schedule *Schedule
	changed  wait.Broadcast
	stop     func()

	mu    sync.Mutex
	epoch uint64
	ahead time.Duration
	lsn   uint64
	// stored has the expiry of each stored key, and sorted these keys.
	stored   map[string]uint64
	sorted   []string
	unstored map[string]storage.Write
	// commitTime is how long a commit takes. damaged fails each deletion that includes it.
	commitTime time.Duration
	damaged    string
	// afterRead runs between a reading of the storage and its use.
	afterRead func()
	// read counts the keys that were read, checked those that were proposed, and asked the
	// times that the goroutine of the replica woke up. late has the delay of each deletion.
	read, checked, asked int
	late                 map[string]time.Duration
}

func inWorld(t *testing.T, test func(*world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, epoch: 1, stored: map[string]uint64{}, unstored: map[string]storage.Write{}, late: map[string]time.Duration{}}
		w.start()
		defer func() { w.stop() }()
		test(w)
	})
}

func (w *world) start() {
	w.expirer = New(w, budget)
	w.schedule = w.expirer.NewSchedule()
	ctx, cancel := context.WithCancel(w.t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { w.expirer.Run(ctx) })
	w.stop = func() {
		cancel()
		wg.Wait()
		if left := w.expirer.memory.Load(); left != 0 {
			w.t.Errorf("%d bytes of timers remain", left)
		}
	}
	synctest.Wait()
}

func (w *world) with(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) Now() (now uint64) {
	w.with(func() { now = uint64(time.Now().Add(w.ahead).UnixMilli()) })
	return now
}

func (w *world) Partitions() []Partition  { return []Partition{w} }
func (w *world) Changed() <-chan struct{} { return w.changed.Next() }
func (w *world) Busy() bool               { return false }
func (w *world) Schedule() *Schedule      { return w.schedule }

func (w *world) Class(key string) string {
	class, _, _ := strings.Cut(key, "/")
	return class
}

func (w *world) Serving() (epoch uint64) {
	w.with(func() { epoch, w.asked = w.epoch, w.asked+1 })
	return epoch
}

func (w *world) Expiries(from, to []byte, f func([]byte, uint64) bool) error {
	var sorted []string
	var stored map[string]uint64
	var after func()
	w.with(func() { sorted, stored, after, w.afterRead = w.sorted, w.stored, w.afterRead, nil })
	first, _ := slices.BinarySearch(sorted, string(from))
	i := first
	for i < len(sorted) && (len(to) == 0 || sorted[i] < string(to)) && f([]byte(sorted[i]), stored[sorted[i]]) {
		i++
	}
	w.with(func() { w.read += i - first })
	if after != nil {
		after()
	}
	return nil
}

func (w *world) Unstored(key []byte) (ok bool) {
	w.with(func() { _, ok = w.unstored[string(key)] })
	return ok
}

func (w *world) Delete(_ context.Context, keys [][]byte) func() error {
	var ops []effect.Effect
	var err error
	var took time.Duration
	now := w.Now()
	w.with(func() {
		w.checked, took = w.checked+len(keys), w.commitTime
		if slices.ContainsFunc(keys, func(key []byte) bool { return string(key) == w.damaged }) {
			err = errors.New("damaged")
			return
		}
		for _, key := range keys {
			if at := w.expiry(string(key)); at != 0 && at <= now {
				ops, w.late[string(key)] = append(ops, effect.Effect{Kind: effect.Delete, Key: key}), time.Duration(now-at)*time.Millisecond
			}
		}
	})
	w.commit(ops...)
	return func() error {
		<-time.After(took)
		return err
	}
}

func (w *world) expiry(key string) uint64 {
	if write, ok := w.unstored[key]; ok {
		return write.Effect.Expires
	}
	return w.stored[key]
}

func (w *world) commit(ops ...effect.Effect) {
	var lsn uint64
	w.with(func() {
		w.lsn++
		lsn = w.lsn
		for _, o := range ops {
			w.unstored[string(o.Key)] = storage.Write{Effect: o, LSN: lsn}
		}
	})
	w.schedule.Committed(lsn, ops)
}

// set writes a key. A TTL of 0 means no expiry.
func (w *world) set(key string, ttl time.Duration) {
	o := effect.Effect{Kind: effect.Set, Key: []byte(key)}
	if ttl != 0 {
		o.Expires = w.Now() + uint64(ttl.Milliseconds())
	}
	w.commit(o)
}

// fill writes and stores many keys.
func (w *world) fill(prefix string, n int, ttl func() time.Duration) {
	for i := range n {
		w.set(fmt.Sprintf("%s%06d", prefix, i), ttl())
	}
	w.store()
}

func always(ttl time.Duration) func() time.Duration { return func() time.Duration { return ttl } }

func (w *world) store() {
	var writes []storage.Write
	w.with(func() {
		w.stored = maps.Clone(w.stored)
		for _, key := range slices.Sorted(maps.Keys(w.unstored)) {
			write := w.unstored[key]
			if writes, w.stored[key] = append(writes, write), write.Effect.Expires; write.Effect.Kind == effect.Delete {
				delete(w.stored, key)
			}
		}
		w.sorted = slices.Sorted(maps.Keys(w.stored))
		clear(w.unstored)
	})
	w.schedule.Stored(writes)
}

// pass lets time pass.
func (w *world) pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func (w *world) lead(epoch uint64) {
	w.with(func() { w.epoch = epoch })
	w.changed.Notify()
}

// work returns how many keys were read and checked since the last call.
func (w *world) work() (keys int) {
	w.with(func() { keys, w.read, w.checked = w.read+w.checked, 0, 0 })
	return keys
}

func (w *world) wantDeleted(key string, within time.Duration) {
	w.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	if late, ok := w.late[key]; !ok || late > within {
		w.t.Fatalf("%s: deleted: %v, %v late, want at most %v", key, ok, late, within)
	}
}

const oneTick = tick * time.Millisecond

func TestOneExpiryAmongManyKeysReadsFewOfThem(t *testing.T) {
	before := map[string]func(*world){
		"nothing": func(*world) {},
		"a restart": func(w *world) {
			w.stop()
			w.start()
		},
		"a copy": func(w *world) { w.schedule.Reset() },
	}
	for name, event := range before {
		for _, others := range []time.Duration{0, 24 * time.Hour} {
			t.Run(fmt.Sprintf("after %s, others have a TTL of %v", name, others), func(t *testing.T) {
				inWorld(t, func(w *world) {
					w.lead(0)
					w.set("key002500 of a service", 10*time.Minute)
					w.fill("key", 5000, always(others))
					event(w)
					w.pass(10*time.Minute - time.Second)
					w.work()
					w.lead(2)
					w.pass(2 * time.Second)
					w.wantDeleted("key002500 of a service", oneTick)
					if work := w.work(); work > 2*spanKeys {
						t.Errorf("the new primary has looked at %d keys", work)
					}
				})
			})
		}
	}
}

func TestNothingRunsUntilSomethingIsDue(t *testing.T) {
	inWorld(t, func(w *world) {
		w.fill("key", 2000, always(24*time.Hour))
		w.pass(time.Second)
		w.with(func() { w.asked = 0 })
		for range 1000 {
			w.set("renewed", 48*time.Hour)
			w.set("plain", 0)
		}
		w.pass(10 * time.Minute)
		if w.asked > 1 || len(w.schedule.timers) != 1 || len(w.schedule.spans.all) > 10 {
			t.Errorf("%d wake-ups, %d timers, %d spans", w.asked, len(w.schedule.timers), len(w.schedule.spans.all))
		}
	})
}

func TestEveryKeyIsDeletedInTimeWhateverHappensBefore(t *testing.T) {
	for seed := range uint64(2) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inWorld(t, func(w *world) {
				random := rand.New(rand.NewPCG(seed, 0))
				write := func(key int, choice uint64) {
					limit := []time.Duration{0, 5 * time.Second, time.Minute, 5 * time.Minute}[choice%4]
					w.set(fmt.Sprintf("key%04d", key), (limit * time.Duration(1+choice%997) / 997).Truncate(time.Millisecond))
				}
				for range 60 {
					for range 100 {
						write(random.IntN(1500), random.Uint64())
					}
					w.pass(time.Duration(random.IntN(10_000)) * time.Millisecond)
					switch key, choice := random.IntN(1500), random.Uint64(); random.IntN(8) {
					case 0:
						w.store()
						w.schedule.Reset()
					case 1, 2:
						w.store()
					case 3, 4: // these writes overtake a reading
						w.with(func() {
							w.afterRead = func() {
								for i := range 300 {
									write((key+5*i)%1500, choice+uint64(i))
								}
								w.store()
							}
						})
					}
					synctest.Wait()
				}
				w.pass(11 * time.Minute)
				w.store()
				for key, at := range w.stored {
					if at != 0 {
						t.Fatalf("%s remains", key)
					}
				}
				for key := range w.late {
					w.wantDeleted(key, oneTick)
				}
			})
		})
	}
}

func TestScatteredExpiriesShareTheReadingsOfASpan(t *testing.T) {
	inWorld(t, func(w *world) {
		const keys = 2000
		random := rand.New(rand.NewPCG(1, 2))
		w.fill("key", keys, func() time.Duration { return 2*time.Minute + time.Duration(random.IntN(60_000))*time.Millisecond })
		w.pass(4 * time.Minute)
		if work := w.work(); len(w.late) != keys || work > spanKeys/10*keys {
			t.Errorf("%d keys were looked at to delete %d", work, len(w.late))
		}
		w.store()
		w.pass(2 * time.Minute)
		if spans := len(w.schedule.spans.all); spans > 1 {
			t.Errorf("%d spans remain without keys", spans)
		}
	})
}

func TestAWaveDelaysNoOtherKeyAndFitsIntoTheMemory(t *testing.T) {
	inWorld(t, func(w *world) {
		const keys = 10_000
		w.with(func() { w.commitTime = 300 * time.Millisecond }) // so the wave takes 6 seconds
		w.set("service/before", 9999*time.Millisecond)
		w.set("service/long", 12*time.Second)
		w.fill("wave/", keys, always(10*time.Second))
		w.set("service/during", 13*time.Second)
		w.set("wave/newer", 14*time.Second)
		w.store()
		for range 30 {
			if memory := w.expirer.memory.Load(); memory > 2*budget {
				t.Fatalf("timers take %d bytes", memory)
			}
			w.pass(time.Second)
		}
		for _, key := range []string{"service/before", "service/long", "service/during", "wave/newer"} {
			w.wantDeleted(key, 300*time.Millisecond+oneTick)
		}
		if len(w.late) != keys+4 {
			t.Errorf("%d keys were deleted", len(w.late))
		}
	})
}

func TestADamagedKeyDoesNotKeepTheOthers(t *testing.T) {
	inWorld(t, func(w *world) {
		w.with(func() { w.damaged = "key000007" })
		w.fill("key", 100, always(time.Second))
		w.set("later", 2*time.Minute)
		w.store()
		w.pass(3 * time.Minute)
		w.wantDeleted("later", time.Minute)
		if len(w.late) != 100 {
			t.Errorf("%d keys were deleted", len(w.late))
		}
	})
}

func TestTheClockJumpsAhead(t *testing.T) {
	inWorld(t, func(w *world) {
		w.set("key", time.Hour)
		w.pass(time.Second)
		w.with(func() { w.ahead = time.Hour - time.Second })
		w.pass(2 * time.Second)
		w.wantDeleted("key", clockCheck)
	})
}
