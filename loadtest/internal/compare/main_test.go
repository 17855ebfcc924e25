package compare

// With the variable libraryNodeVariable, the test binary is a node of an application with a DB. The
// benchmark of breadth also compiles this file alone against a baseline, so it may use only the public
// API of the last release, and no other file of this package.

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/boltstorage"
)

const libraryNodeVariable = "CLUSTERKIT_LIBRARY_NODE"

func TestMain(m *testing.M) {
	if os.Getenv(libraryNodeVariable) == "" {
		os.Exit(m.Run())
	}
	log.Fatal(runLibraryNode(clusterkit.Options{
		NodeID:    os.Getenv("NODE_ID"),
		HTTPAddr:  os.Getenv("HTTP_ADDR"),
		RaftAddr:  os.Getenv("RAFT_ADDR"),
		JoinAddr:  os.Getenv("JOIN_ADDR"),
		Bootstrap: os.Getenv("NODE_ID") == "node-1",
		DataDir:   "data",
		Config:    &clusterkit.Config{ClusterName: "breadth", PartitionCount: 16, ReplicationFactor: 3},
		Logger:    slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn})),
	}))
}

func runLibraryNode(options clusterkit.Options) error {
	ck, err := clusterkit.NewClusterKit(options)
	if err != nil {
		return err
	}
	store, err := boltstorage.Open("items.db", boltstorage.PurgeTombstones)
	if err != nil {
		return err
	}
	n := &libraryNode{ck: ck, db: clusterkit.NewDB(ck, store.Storage()), addr: options.HTTPAddr}
	n.db.GroupCommit(store.StoreAll)
	ck.HandleFunc("POST /breadth/fill", jsonHandler(n.fill))
	ck.HandleFunc("POST /breadth/run", jsonHandler(n.run))
	ck.HandleFunc("GET /breadth/primary", n.serveOnPrimary)
	return clusterkit.Run(context.Background(), ck)
}

// jsonHandler serves a function that takes a request in JSON, and returns a number.
func jsonHandler[Request any](serve func(context.Context, Request) (int, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var request Request
		if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		// A context that can end would make all callers contend for its lock.
		result, err := serve(context.WithoutCancel(r.Context()), request)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		fmt.Fprint(w, result)
	}
}

type libraryNode struct {
	ck   *clusterkit.ClusterKit
	db   *clusterkit.DB
	addr string
	// datasets has each *libraryData by its name.
	datasets sync.Map
}

// serveOnPrimary responds with the address of the primary of a key, which is always the same.
func (n *libraryNode) serveOnPrimary(w http.ResponseWriter, r *http.Request) {
	partition, err := n.ck.GetPartition("key")
	switch {
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	case n.ck.IsPrimary(partition):
		fmt.Fprint(w, n.addr)
	default:
		n.ck.Forward(w, r, partition)
	}
}

// libraryData is a dataset in the DB. Each value begins with its key.
type libraryData struct {
	Name           string
	Keys, Prefixes []string
	// Value is the pattern of all values.
	Value []byte

	db *clusterkit.DB
	// updates counts the acknowledged calls of [libraryData.updateHotKey].
	updates atomic.Uint64
}

// fill writes a dataset, and keeps it for later runs.
func (n *libraryNode) fill(ctx context.Context, d *libraryData) (int, error) {
	const writers, keysPerWrite = 16, 200
	d.db = n.db
	n.datasets.Store(d.Name, d)
	var all errgroup.Group
	all.SetLimit(writers)
	for keys := range slices.Chunk(d.Keys, keysPerWrite) {
		all.Go(func() error { return d.write(ctx, keys...) })
	}
	return len(d.Keys), all.Wait()
}

// libraryRun is a request to repeat one of [libraryCalls].
type libraryRun struct {
	Call, Dataset string
	// Items is the number of items in a call.
	Items   int
	Callers int
	Length  time.Duration
}

// run returns the number of calls, or the first error.
func (n *libraryNode) run(ctx context.Context, r libraryRun) (int, error) {
	call := libraryCalls[r.Call]
	stored, _ := n.datasets.Load(r.Dataset)
	d, isFilled := stored.(*libraryData)
	if call == nil || !isFilled {
		return 0, fmt.Errorf("the call %q or the dataset %q is unknown", r.Call, r.Dataset)
	}
	end := time.Now().Add(r.Length)
	var calls atomic.Int64
	var all errgroup.Group
	for range r.Callers {
		all.Go(func() error {
			for time.Now().Before(end) {
				if err := call(d, ctx, r.Items); err != nil {
					return err
				}
				calls.Add(1)
			}
			return nil
		})
	}
	err := all.Wait()
	return int(calls.Load()), err
}

// libraryCalls each make one call of the DB for some items, and check its result.
var libraryCalls = map[string]func(d *libraryData, ctx context.Context, items int) error{
	"Write":        (*libraryData).writeRandom,
	"Read":         (*libraryData).readRandom,
	"ReadMany":     (*libraryData).readMany,
	"Update":       (*libraryData).updateRandom,
	"UpdateHotKey": (*libraryData).updateHotKey,
	"Scan":         (*libraryData).scanPrefix,
	"ScanAndBreak": (*libraryData).scanAndBreak,
}

func anyOf(all []string) string { return all[rand.N(len(all))] }

func (d *libraryData) itemOf(key string) clusterkit.Item {
	value := slices.Clone(d.Value)
	copy(value, key)
	return clusterkit.Item{Key: key, Value: value}
}

// check returns an error unless an item has the value of a key.
func (d *libraryData) check(key string, item clusterkit.Item) error {
	if len(item.Value) != len(d.Value) || string(item.Value[:len(key)]) != key {
		return fmt.Errorf("%s has the value %.40q", key, item.Value)
	}
	return nil
}

func (d *libraryData) write(ctx context.Context, keys ...string) error {
	items := make([]clusterkit.Item, len(keys))
	for i, key := range keys {
		items[i] = d.itemOf(key)
	}
	return d.db.Write(ctx, items...)
}

func (d *libraryData) writeRandom(ctx context.Context, items int) error {
	return d.write(ctx, d.randomKeys(items)...)
}

func (d *libraryData) randomKeys(count int) []string {
	keys := make([]string, count)
	for i := range keys {
		keys[i] = anyOf(d.Keys)
	}
	return keys
}

func (d *libraryData) readRandom(ctx context.Context, _ int) error {
	key := anyOf(d.Keys)
	item, _, err := d.db.Read(ctx, key)
	if err != nil {
		return err
	}
	return d.check(key, item)
}

// readMany reads the keys one by one in a release without ReadMany.
func (d *libraryData) readMany(ctx context.Context, items int) (err error) {
	db, hasCall := any(d.db).(interface {
		ReadMany(ctx context.Context, keys ...string) (map[string]clusterkit.Item, error)
	})
	if !hasCall {
		for range items {
			err = errors.Join(err, d.readRandom(ctx, 1))
		}
		return err
	}
	keys := d.randomKeys(items)
	read, err := db.ReadMany(ctx, keys...)
	for i := 0; i < len(keys) && err == nil; i++ {
		err = d.check(keys[i], read[keys[i]])
	}
	return err
}

func (d *libraryData) updateRandom(ctx context.Context, _ int) error {
	key := anyOf(d.Keys)
	return d.db.Update(ctx, key, func(item clusterkit.Item, _ bool) (clusterkit.Item, error) {
		return d.itemOf(key), d.check(key, item)
	})
}

// updateHotKey increments a counter at the start of a value.
func (d *libraryData) updateHotKey(ctx context.Context, _ int) error {
	acknowledged := d.updates.Load()
	err := d.db.Update(ctx, "counter:"+d.Name, func(item clusterkit.Item, _ bool) (clusterkit.Item, error) {
		value := make([]byte, len(d.Value))
		copy(value, item.Value)
		counter := binary.BigEndian.Uint64(value)
		if counter < acknowledged {
			return item, errors.New("an update is lost")
		}
		binary.BigEndian.PutUint64(value, counter+1)
		return clusterkit.Item{Value: value}, nil
	})
	if err == nil {
		d.updates.Add(1)
	}
	return err
}

// scanPrefix reads all items with a prefix.
func (d *libraryData) scanPrefix(ctx context.Context, _ int) error {
	prefix := anyOf(d.Prefixes)
	perPrefix := len(d.Keys) / len(d.Prefixes)
	return d.scan(ctx, clusterkit.Range{Prefix: prefix}, prefix, perPrefix)
}

// scanAndBreak reads the first items of a range without an end.
func (d *libraryData) scanAndBreak(ctx context.Context, items int) error {
	prefix := anyOf(d.Prefixes)
	return d.scan(ctx, clusterkit.Range{Start: prefix}, prefix, items)
}

// scan reads some items that must have a prefix. It breaks the loop only if the range has more.
func (d *libraryData) scan(ctx context.Context, keys clusterkit.Range, prefix string, want int) error {
	got := 0
	for item, err := range d.db.Scan(ctx, keys) {
		if err != nil {
			return err
		}
		if !strings.HasPrefix(item.Key, prefix) {
			return fmt.Errorf("a scan of %s returns %s", prefix, item.Key)
		}
		if err := d.check(item.Key, item); err != nil {
			return err
		}
		got++
		if got == want && keys.Prefix == "" {
			break
		}
	}
	if got != want {
		return fmt.Errorf("a scan of %s returns %d items, want %d", prefix, got, want)
	}
	return nil
}
