// Command counters is an application that must not notice an upgrade of its cluster. It holds
// a lock, counts in several ways, reads every write back, and watches all of them. It exits
// with an error as soon as a request fails despite retries, or a result is wrong.
//
// The arguments are the endpoints. It answers each line of input with a line of output, after
// more writes have succeeded. It stops at the end of its input.
//
// Tests build it against each release, so it may use only the API of release 0.1.0.
package main

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

const (
	lockName = "app/{job}"
	prefix   = "app/count/"
	timeout  = time.Minute
	// interval is the minimum time between two writes of a counter.
	interval = 100 * time.Millisecond
)

// counter is a key with one writer. Its values are 1, 2, 3 and so on.
type counter struct {
	// write stores the next value. version is that of the current one.
	write                 func(key string, next []byte, version string) error
	acknowledged, watched atomic.Int64
}

type application struct {
	*client.Client
	lock     *client.Lock
	counters map[string]*counter
	stopping atomic.Bool
}

func main() {
	token := flag.String("token", "", "token of a user that may write app/ and lock/app/")
	lockTTL := flag.Duration("lock-ttl", time.Minute, "time to live of the lock")
	flag.Parse()
	ctx := context.Background()
	cl, err := client.New(client.Config{Endpoints: flag.Args(), Token: *token, Timeout: timeout, RequestIDs: client.OnAllWrites})
	must("client", err)
	a := &application{Client: cl}
	a.lock, err = a.TryLock(ctx, lockName, *lockTTL)
	must("lock", err)
	a.defineCounters(ctx)

	watching := make(chan struct{})
	go a.watch(ctx, sync.OnceFunc(func() { close(watching) }))
	<-watching
	var writers sync.WaitGroup
	for key, c := range a.counters {
		writers.Go(func() { a.count(ctx, key, c) })
	}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		a.awaitWatch(5)
		a.checkLock(ctx)
		fmt.Println("ok")
	}
	a.stopping.Store(true)
	writers.Wait()
	a.awaitWatch(0)
	a.checkTotals(ctx)

	must("unlock", a.lock.Unlock(ctx))
	next, err := a.TryLock(ctx, lockName, *lockTTL)
	must("lock again", err)
	if next.Token <= a.lock.Token {
		log.Fatalf("the lock has token %d after token %d", next.Token, a.lock.Token)
	}
}

func (a *application) defineCounters(ctx context.Context) {
	a.counters = map[string]*counter{}
	for name, write := range map[string]func(string, []byte, string) error{
		"set": func(key string, next []byte, _ string) error {
			_, err := a.Set(ctx, key, next)
			return err
		},
		"increment": func(key string, _ []byte, _ string) error {
			_, err := a.Increment(ctx, key, 1)
			return err
		},
		"conditional": func(key string, next []byte, version string) error {
			o := client.SetOptions{If: api.IfVersion, Version: version, TTL: time.Hour}
			if version == "" {
				o.If = api.IfAbsent
			}
			_, err := a.SetWith(ctx, key, next, o)
			return err
		},
		"fenced by {job}": func(key string, next []byte, _ string) error {
			_, err := a.Batch(ctx, a.lock.Check(), api.Command{Op: api.OpSet, Key: []byte(key), Value: next})
			return err
		},
	} {
		for _, suffix := range []string{"", " é", "\x00\xff"} {
			a.counters[prefix+name+suffix] = &counter{write: write}
		}
	}
}

// count raises a counter until the application stops.
func (a *application) count(ctx context.Context, key string, c *counter) {
	var version string
	for tick := time.Tick(interval); !a.stopping.Load(); <-tick {
		must("write", c.write(key, strconv.AppendInt(nil, c.acknowledged.Load()+1, 10), version))
		v, err := a.Get(ctx, key)
		must("get", err)
		expect("get", key, v.Data, c.acknowledged.Add(1))
		version = v.Version
	}
}

// watch demands every value of every counter, once and in order.
func (a *application) watch(ctx context.Context, begun func()) {
	for event, err := range a.Watch(ctx, prefix, "") {
		must("watch", err)
		begun()
		for _, change := range event.Changes {
			expect("watch", change.Key, change.Data, a.counter(change.Key).watched.Add(1))
		}
	}
}

// awaitWatch waits until the watch has reported all acknowledged writes, and this many more
// of each counter.
func (a *application) awaitWatch(more int64) {
	goals, deadline := map[string]int64{}, time.Now().Add(timeout)
	for key, c := range a.counters {
		goals[key] = c.acknowledged.Load() + more
	}
	for key, c := range a.counters {
		for ; c.watched.Load() < goals[key]; <-time.After(interval) {
			if time.Now().After(deadline) {
				log.Fatalf("%q is stuck: %d writes acknowledged, %d watched", key, c.acknowledged.Load(), c.watched.Load())
			}
		}
	}
}

func (a *application) checkLock(ctx context.Context) {
	must("the lock is lost", a.lock.Context().Err())
	if _, err := a.TryLock(ctx, lockName, time.Hour); !errors.Is(err, api.ErrConditionFailed) {
		log.Fatalf("a second holder of the lock is not refused: %v", err)
	}
}

// checkTotals reads the stopped counters with a scan and with MGet.
func (a *application) checkTotals(ctx context.Context) {
	var keys []string
	for item, err := range a.Scan(ctx, prefix, client.ScanOptions{Newer: true}) {
		must("scan", err)
		expect("scan", item.Key, item.Data, a.counter(item.Key).acknowledged.Load())
		keys = append(keys, item.Key)
	}
	if len(keys) != len(a.counters) {
		log.Fatalf("scan: got %q, want %d keys", keys, len(a.counters))
	}
	results, err := a.MGet(ctx, keys...)
	must("mget", err)
	var total int64
	for i, key := range keys {
		want := a.counter(key).acknowledged.Load()
		expect("mget", key, results[i].Value, want)
		total += want
	}
	log.Printf("%d writes were acknowledged, read back and watched", total)
}

func (a *application) counter(key string) *counter {
	c, ok := a.counters[key]
	if !ok {
		log.Fatalf("%q was never written", key)
	}
	return c
}

func expect(what, key string, got []byte, want int64) {
	if string(got) != strconv.FormatInt(want, 10) {
		log.Fatalf("%s: %q is %q, want %d", what, key, got, want)
	}
}

func must(what string, err error) {
	if err != nil {
		log.Fatalf("%s: %v", what, err)
	}
}
