package kvstore_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// txWorld is a client of a cluster, and the keys of one test.
type txWorld struct {
	*client.Client
	t      *testing.T
	ctx    context.Context
	prefix string
	// writers are the goroutines of keepBusy. They end with ctx.
	writers *sync.WaitGroup
}

func TestTransactionsOfTheGoClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := testworld.StartThree(t)
		c := nodes[0].Client(client.Config{Timeout: time.Minute})
		for name, test := range map[string]func(txWorld){
			"own writes":      testReadsShowOwnWrites,
			"expiry":          testExpiryInTransactions,
			"failures":        testFailedTransactionsWriteNothing,
			"conflicts":       testEachKindOfChangeIsAConflict,
			"mixed moments":   testFailuresOfMixedMomentsAreDropped,
			"true panic":      testPanicOfATrueStateGoesOn,
			"busy view":       testViewEndsHoweverBusyItsKeysAre,
			"busy pointer":    testUpdateEndsIfABusyKeyNamesTheNext,
			"database":        testTransactionStaysInItsDatabase,
			"locks":           testLostLockIsNoConflict,
			"limits":          testLimitsOfATransaction,
			"large values":    testViewOfMoreThanASmallAnswer,
			"large and small": testLargeUpdateEndsBesideSmallOnes,
		} {
			t.Log("case:", name)
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			var writers sync.WaitGroup
			func() {
				defer writers.Wait()
				defer cancel()
				test(txWorld{c, t, ctx, name + "/", &writers})
			}()
		}
		testBatchGoesStraightToItsHome(t, c, nodes)
	})
}

// The client's endpoint is the first node, and the batch begins with a key of yet another primary.
func testBatchGoesStraightToItsHome(t *testing.T, c *client.Client, nodes []*testworld.World) {
	primaryOf := func(partition int) *testworld.World {
		id := nodes[0].ClusterKit.Map().Partitions[partition].Primary
		return nodes[slices.IndexFunc(nodes, func(w *testworld.World) bool { return w.ClusterKit.GetMyNodeID() == id })]
	}
	readIn := func(partition int) api.Command {
		keys := numbered("home", 1000)
		i := slices.IndexFunc(keys, func(key string) bool { return topology.PartitionOf(topology.HashCRC16Slots, key, 6) == partition })
		return api.Command{Op: api.OpGet, Key: []byte(keys[i])}
	}
	first, home := 0, 5
	for primaryOf(home) == nodes[0] {
		home--
	}
	for primaryOf(first) == primaryOf(home) {
		first++
	}
	before := primaryOf(home).Metric("kvstore_client_requests_total")
	await.True(t, "a batch that no node forwards", func() bool {
		must(t, errOf(c.Batch(t.Context(), readIn(first), readIn(home))))
		return primaryOf(home).Metric("kvstore_client_requests_total") > before
	})
}

// keys returns n keys, which are spread over the partitions.
func (w txWorld) keys(n int) []string { return numbered(w.prefix, n) }

// setAll gives all keys a value at one moment.
func (w txWorld) setAll(value string, keys ...string) {
	w.t.Helper()
	var commands []api.Command
	for _, key := range keys {
		commands = append(commands, api.Command{Op: api.OpSet, Key: []byte(key), Value: []byte(value)})
	}
	_, err := w.Batch(w.ctx, commands...)
	must(w.t, err)
}

// want compares the values of keys with a list, in which - is an absent key.
func (w txWorld) want(want string, keys ...string) {
	w.t.Helper()
	results, err := w.MGet(w.ctx, keys...)
	must(w.t, err)
	if got := valuesOf(results); got != want {
		w.t.Errorf("the values are %q, want %q", got, want)
	}
}

func valuesOf(results []api.Result) string {
	var values []string
	for _, r := range results {
		if !r.Found {
			r.Value = []byte("-")
		}
		values = append(values, string(r.Value))
	}
	return strings.Join(values, " ")
}

func errOf[T any](_ T, err error) error { return err }

func testReadsShowOwnWrites(w txWorld) {
	k := w.keys(5)
	w.setAll("1", k[:3]...)
	var ended *client.Tx
	must(w.t, w.Update(w.ctx, func(tx *client.Tx) error {
		ended = tx
		buffer := []byte("new")
		must(w.t, errors.Join(tx.Set(k[0], buffer), tx.Delete(k[1]), errOf(tx.Increment(k[2], 4)), errOf(tx.Increment(k[3], -2))))
		clear(buffer)
		v, err := tx.Get(k[0])
		must(w.t, err)
		clear(v.Data)

		// These errors are answers, after which the transaction goes on.
		for want, err := range map[error]error{
			api.ErrNotFound:        errOf(tx.Get(k[1])),
			api.ErrConditionFailed: tx.SetWith(k[2], nil, client.SetOptions{If: api.IfAbsent}),
			api.ErrBadRequest:      errOf(tx.Increment(k[0], 1)),
		} {
			if !errors.Is(err, want) {
				w.t.Errorf("%v, want %v", err, want)
			}
		}
		if sum, err := tx.Increment(k[2], math.MaxInt64); err == nil {
			w.t.Errorf("an overflow gave %d", sum)
		}
		results, err := tx.MGet(append(k, k[0])...)
		if got := valuesOf(results); got != "new - 5 -2 - new" {
			w.t.Errorf("the transaction sees %q", got)
		}
		w.want("1 1 1 - -", k...)
		return err
	}))
	w.want("new - 5 -2 -", k...)
	if err := ended.Set(k[0], nil); !errors.Is(err, api.ErrBadRequest) {
		w.t.Errorf("a write after the end: %v", err)
	}
}

func testExpiryInTransactions(w txWorld) {
	k, hour, keep := w.keys(6), client.SetOptions{TTL: time.Hour}, client.SetOptions{KeepTTL: true}
	for _, key := range k[:4] {
		must(w.t, errOf(w.SetWith(w.ctx, key, []byte("1"), hour)))
	}
	check := func(results []api.Result, err error) error {
		for i, r := range results {
			if want := i != 2 && i != 3; !r.Found || (r.TTL > 0) != want {
				w.t.Errorf("key %d is %+v, want an expiry: %t", i, r, want)
			}
		}
		return err
	}
	must(w.t, w.Update(w.ctx, func(tx *client.Tx) error {
		return errors.Join(
			errOf(tx.Increment(k[0], 1)),
			tx.SetWith(k[1], nil, keep),
			tx.Delete(k[2]), tx.SetWith(k[2], nil, keep),
			errOf(tx.Expire(k[3], 0)),
			tx.SetWith(k[4], []byte("1"), hour), errOf(tx.Increment(k[4], 1)),
			tx.Set(k[5], nil), errOf(tx.Expire(k[5], time.Hour)),
			check(tx.MGet(k...)))
	}))
	must(w.t, check(w.MGet(w.ctx, k...)))
}

func testFailedTransactionsWriteNothing(w txWorld) {
	k, errOwn := w.keys(2), fmt.Errorf("of the function: %w", api.ErrConditionFailed)
	for name, tc := range map[string]struct {
		then func(*client.Tx) error
		want error
	}{
		"an error":            {func(*client.Tx) error { return errOwn }, errOwn},
		"an ignored bad key":  {func(tx *client.Tx) error { _, _ = tx.Get(""); return nil }, api.ErrBadRequest},
		"an ignored long one": {func(tx *client.Tx) error { _ = tx.Set(k[1], make([]byte, api.MaxLargeValueBytes+1)); return nil }, api.ErrTooLarge},
		"a negative TTL":      {func(tx *client.Tx) error { return tx.SetWith(k[1], nil, client.SetOptions{TTL: -1}) }, api.ErrBadRequest},
		"a missing version":   {func(tx *client.Tx) error { return tx.SetWith(k[1], nil, client.SetOptions{If: api.IfVersion}) }, api.ErrBadRequest},
	} {
		calls := 0
		err := w.Update(w.ctx, func(tx *client.Tx) error {
			calls++
			must(w.t, tx.Set(k[0], []byte("1")))
			return tc.then(tx)
		})
		if !errors.Is(err, tc.want) || calls != 1 {
			w.t.Errorf("%s: %v after %d calls, want %v", name, err, calls, tc.want)
		}
	}
	if err := w.View(w.ctx, func(tx *client.Tx) error { return tx.Set(k[0], nil) }); !errors.Is(err, api.ErrBadRequest) {
		w.t.Errorf("a write in a View: %v", err)
	}
	w.want("- -", k...)
}

// Another client changes a key between its read and the commit.
func testEachKindOfChangeIsAConflict(w txWorld) {
	k := w.keys(2)
	put := func(value string) {
		if value == "-" {
			must(w.t, w.Delete(w.ctx, k[0]))
		} else {
			w.setAll(value, k[0])
		}
	}
	for _, change := range [][2]string{{"1", "2"}, {"1", "-"}, {"-", "2"}} {
		for _, target := range k {
			put(change[0])
			calls := 0
			must(w.t, w.Update(w.ctx, func(tx *client.Tx) error {
				results, err := tx.MGet(k[0])
				if calls++; calls == 1 {
					put(change[1])
				}
				return errors.Join(err, tx.Set(target, []byte("saw"+valuesOf(results))))
			}))
			w.want("saw"+change[1], target)
		}
	}
}

// The two keys are always equal, but they change between the first two reads.
func testFailuresOfMixedMomentsAreDropped(w txWorld) {
	k := w.keys(2)
	for name, react := range map[string]func(*client.Tx) error{
		"nothing":   func(*client.Tx) error { return nil },
		"an error":  func(*client.Tx) error { return errors.New("they differ") },
		"a panic":   func(*client.Tx) error { panic("they differ") },
		"a bad key": func(tx *client.Tx) error { return errOf(tx.Get("")) },
	} {
		for _, run := range []func(context.Context, func(*client.Tx) error) error{w.Update, w.View} {
			w.setAll("old", k...)
			var seen []string
			err := run(w.ctx, func(tx *client.Tx) error {
				a, errA := tx.Get(k[0])
				if seen == nil {
					w.setAll("new", k...)
				}
				b, errB := tx.Get(k[1])
				must(w.t, errors.Join(errA, errB))
				if seen = append(seen, string(a.Data), string(b.Data)); !bytes.Equal(a.Data, b.Data) {
					return react(tx)
				}
				return nil
			})
			if got := strings.Join(seen, " "); err != nil || got != "old new new new" {
				w.t.Errorf("%s: %v after seeing %q", name, err, got)
			}
		}
	}
}

func testPanicOfATrueStateGoesOn(w txWorld) {
	k := w.keys(2)
	defer func() {
		if value := recover(); value != "a bug" {
			w.t.Errorf("the panic is %v", value)
		}
		w.want("- -", k...)
	}()
	must(w.t, w.Update(w.ctx, func(tx *client.Tx) error {
		must(w.t, errors.Join(errOf(tx.Increment(k[0], 1)), errOf(tx.Increment(k[1], 1))))
		panic("a bug")
	}))
}

func testViewEndsHoweverBusyItsKeysAre(w txWorld) {
	k, writes := w.keys(4), 0
	w.setAll("0", k...)
	l, err := w.Lock(w.ctx, w.prefix, time.Hour)
	must(w.t, err)
	var seen []byte
	must(w.t, w.View(w.ctx, func(tx *client.Tx) error {
		seen = nil
		for _, key := range k {
			v, err := tx.Get(key)
			must(w.t, err)
			seen = append(seen, v.Data...)
			writes++
			w.setAll(strconv.Itoa(writes), k...)
		}
		return tx.Check(l)
	}))
	if string(seen) != "4444" {
		w.t.Errorf("the view has seen %s, want the state after its first attempt", seen)
	}
	must(w.t, l.Unlock(w.ctx))
}

// Each attempt reads a key that the last one has not, and gives the writer time to change the first.
func testUpdateEndsIfABusyKeyNamesTheNext(w txWorld) {
	pointers := w.keys(4)
	moves := w.keepBusy(1, func(*rand.Rand) error { return w.Update(w.ctx, incrementAll(pointers)) })
	must(w.t, w.Update(w.ctx, func(tx *client.Tx) error {
		results, err := tx.MGet(pointers...)
		letOthersRun(moves)
		return errors.Join(err, errOf(tx.MGet(w.prefix+"item "+valuesOf(results))))
	}))
}

// keepBusy repeats a write in some goroutines until the test ends, and counts the writes.
func (w txWorld) keepBusy(writers uint64, write func(*rand.Rand) error) *atomic.Int64 {
	var writes atomic.Int64
	for seed := range writers {
		w.writers.Go(func() {
			for random := rand.New(rand.NewPCG(seed, 0)); w.ctx.Err() == nil; writes.Add(1) {
				if err := write(random); err != nil && w.ctx.Err() == nil {
					w.t.Error(err)
					return
				}
				<-time.After(10 * time.Millisecond) // virtual time passes only while all goroutines wait
			}
		})
	}
	return &writes
}

// letOthersRun waits for a few writes, unless a reservation delays them.
func letOthersRun(writes *atomic.Int64) {
	enough := writes.Load() + 5
	_ = await.Poll(200*time.Millisecond, await.Check(func() bool { return writes.Load() >= enough }))
}

func testTransactionStaysInItsDatabase(w txWorld) {
	k, other := w.keys(4), w
	other.Client = w.Database(3)
	w.setAll("7", k...)
	for range 2 {
		must(w.t, other.Update(w.ctx, func(tx *client.Tx) error { return errors.Join(errOf(tx.MGet(k...)), incrementAll(k[2:])(tx)) }))
	}
	other.want("- - 2 2", k...)
	w.want("7 7 7 7", k...)
	if err := other.View(w.ctx, func(tx *client.Tx) error { return tx.Check(&client.Lock{Name: "job"}) }); !errors.Is(err, api.ErrBadRequest) {
		w.t.Errorf("the check of a lock: %v", err)
	}
}

func testLostLockIsNoConflict(w txWorld) {
	k := w.keys(4)
	l, err := w.Lock(w.ctx, w.prefix, time.Hour)
	must(w.t, err)
	calls := 0
	count := func(tx *client.Tx) (err error) {
		calls++
		for _, key := range k {
			err = errors.Join(err, tx.Check(l), errOf(tx.Increment(key, 1)))
		}
		return err
	}
	batch := []api.Command{l.Check()}
	for _, key := range k {
		batch = append(batch, api.Command{Op: api.OpIncrement, Key: []byte(key), Delta: 1})
	}
	must(w.t, errors.Join(w.Update(w.ctx, count), errOf(w.Batch(w.ctx, batch...)), l.Unlock(w.ctx)))
	for i, err := range []error{
		w.Update(w.ctx, count),
		w.View(w.ctx, func(tx *client.Tx) error { return tx.Check(l) }),
		errOf(w.Batch(w.ctx, batch...)),
	} {
		if !errors.Is(err, api.ErrConditionFailed) || !strings.Contains(err.Error(), w.prefix) {
			w.t.Errorf("request %d without the lock: %v", i, err)
		}
	}
	if calls != 2 {
		w.t.Errorf("two updates have made %d attempts", calls)
	}
	w.want("2 2 2 2", k...)
}

func incrementAll(keys []string) func(*client.Tx) error {
	return func(tx *client.Tx) error {
		_, err := tx.MGet(keys...)
		for i := 0; i < len(keys) && err == nil; i++ {
			_, err = tx.Increment(keys[i], 1)
		}
		return err
	}
}

func testLimitsOfATransaction(w txWorld) {
	k := w.keys(api.MaxLargeBatchCommands + 1)
	written := k[1 : limits.Small.Batch.Commands+2]
	must(w.t, w.Update(w.ctx, incrementAll(written)))
	setAll := func(keys []string, value []byte) func(*client.Tx) error {
		return func(tx *client.Tx) (err error) {
			for i := 0; i < len(keys) && err == nil; i++ {
				err = tx.Set(keys[i], value)
			}
			return err
		}
	}
	for name, fn := range map[string]func(*client.Tx) error{
		"keys":  setAll(k, nil),
		"bytes": setAll(k[:8], make([]byte, api.MaxLargeBatchBytes/8)),
	} {
		var refused error
		err := w.Update(w.ctx, func(tx *client.Tx) error { refused = fn(tx); return nil })
		if !errors.Is(refused, api.ErrTooLarge) || !errors.Is(err, api.ErrTooLarge) {
			w.t.Errorf("too many %s: the function got %v, and its caller %v", name, refused, err)
		}
	}
	w.want("-"+strings.Repeat(" 1", len(written)), k[:len(written)+1]...)
}

func testViewOfMoreThanASmallAnswer(w txWorld) {
	k := w.keys(5)
	for _, key := range k {
		w.setAll(strings.Repeat("x", limits.Small.Batch.Answer/len(k)+1), key)
	}
	must(w.t, w.View(w.ctx, func(tx *client.Tx) error {
		results, err := tx.MGet(k...)
		if size := len(valuesOf(results)); size <= limits.Small.Batch.Answer {
			w.t.Errorf("the values have %d bytes", size)
		}
		return err
	}))
}

// Small transfers keep the sum of the accounts, and the large update adds 1 to each. Each of its
// attempts gives the small ones time to change its keys, so it can only end with a reservation.
func testLargeUpdateEndsBesideSmallOnes(w txWorld) {
	k := w.keys(200)
	transfers := w.keepBusy(3, func(random *rand.Rand) error {
		from, to := k[random.IntN(8)], k[random.IntN(len(k))]
		return w.Update(w.ctx, func(tx *client.Tx) error {
			return errors.Join(errOf(tx.Increment(from, -3)), errOf(tx.Increment(to, 3)))
		})
	})
	attempts := 0
	must(w.t, w.Update(w.ctx, func(tx *client.Tx) error {
		attempts++
		err := incrementAll(k)(tx)
		letOthersRun(transfers)
		return err
	}))
	sum := 0
	must(w.t, w.View(w.ctx, func(tx *client.Tx) error {
		results, err := tx.MGet(k...)
		sum = 0
		for _, r := range results {
			n, _ := strconv.Atoi(string(r.Value))
			sum += n
		}
		return err
	}))
	if w.t.Logf("%d attempts beside %d transfers", attempts, transfers.Load()); sum != len(k) {
		w.t.Errorf("the sum is %d, want %d", sum, len(k))
	}
}

// numbered returns n keys that begin with the prefix.
func numbered(prefix string, n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprintf("%s%05d", prefix, i))
	}
	return keys
}
