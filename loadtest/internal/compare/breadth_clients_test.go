package compare

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// This file has the operations of the benchmark of breadth for the Go client, HTTP and etcd.

type entry = localcluster.EtcdEntry

// rangeClient is implemented by the Go client, [httpConn] and [etcdClient].
type rangeClient interface {
	batchClient
	// scan returns the first keys with a prefix, or all for the limit wholePrefix.
	scan(ctx context.Context, prefix string, sorts bool, limit int) ([]entry, error)
}

// watchClient is implemented by the Go client and [etcdClient].
type watchClient interface {
	rangeClient
	keyClient
	count(ctx context.Context, prefix string) (int, error)
	// watch returns lists of writes. The first confirms the watch.
	watch(ctx context.Context, prefix string) iter.Seq2[[]entry, error]
}

const (
	sorted, unsorted = true, false
	wholePrefix      = 0
)

// sharedClient fills the keys, and returns a client for all callers with the context for its calls.
func (r *trial) sharedClient() (context.Context, watchClient, error) {
	if err := r.fillKeys(); err != nil {
		return nil, nil, err
	}
	if r.etcd != nil {
		c, err := r.etcdClient(r.ctx)
		context.AfterFunc(r.ctx, c.Close)
		return r.ctx, c, err
	}
	c, err := r.goClient(goClient)
	if err != nil {
		return nil, nil, err
	}
	context.AfterFunc(r.ctx, c.Close)
	// The client has a timeout. A context that can end would make all callers contend for its lock.
	return context.WithoutCancel(r.ctx), kvClient{c}, nil
}

// perClient gives each caller a client. HTTP connections go to the nodes in turn.
func (r *trial) perClient(a access, newCaller func(context.Context, rangeClient) caller) (callerSource, error) {
	ctx, shared, err := r.sharedClient()
	var dialed atomic.Int64
	return func() (caller, error) {
		if a != overHTTP || r.etcd != nil {
			return newCaller(ctx, shared), nil
		}
		c, err := dialHTTP(r.ctx, r.endpoints[int(dialed.Add(1))%len(r.endpoints)])
		return newCaller(ctx, c), err
	}, err
}

func batches(a access, newCaller func(context.Context, batchClient, *keySpace, int) caller, keys int) operation {
	return func(r *trial) (callerSource, error) {
		return r.perClient(a, func(ctx context.Context, c rangeClient) caller {
			return asOneRequest(newCaller(ctx, c, r.keys.keySpace, r.batchSize(keys)))
		})
	}
}

// batchSize keeps the sizes one and two, which are cases of their own.
func (in inputs) batchSize(nominal int) int {
	if nominal <= 2 {
		return nominal
	}
	return in.elements(nominal)
}

func scans(a access, sorts bool, nominalLimit int) operation {
	return func(r *trial) (callerSource, error) {
		limit := r.batchSize(nominalLimit)
		return r.perClient(a, func(ctx context.Context, c rangeClient) caller {
			return func() (int, error) {
				prefix := anyOf(r.keys.prefixes)
				entries, err := c.scan(ctx, prefix, sorts, limit)
				if err != nil {
					return 1, err
				}
				return 1, r.keys.checkScan(prefix, limit, entries)
			}
		})
	}
}

func (g *groupedKeys) checkScan(prefix string, limit int, entries []entry) error {
	want := limit
	if limit == wholePrefix {
		want = g.perPrefix
	}
	if len(entries) != want {
		return fmt.Errorf("a scan of %s returns %d keys, want %d", prefix, len(entries), want)
	}
	for _, e := range entries {
		if !strings.HasPrefix(e.Key, prefix) || checkValue(g.keySpace, e.Key, e.Value) != nil {
			return errWrongValue
		}
	}
	return nil
}

func counts(r *trial) (callerSource, error) {
	ctx, c, err := r.sharedClient()
	return allCall(func() (int, error) {
		count, err := c.count(ctx, anyOf(r.keys.prefixes))
		if err == nil && count != r.keys.perPrefix {
			err = fmt.Errorf("the count is %d, want %d", count, r.keys.perPrefix)
		}
		return 1, err
	}), err
}

// transfers reads two accounts, and writes both if they are unchanged.
func transfers(r *trial) (callerSource, error) {
	err := r.once("accounts", func() error {
		r.accounts = newAccounts(r.keys.count())
		return r.accounts.open(r.ctx, r.servers)
	})
	if err != nil {
		return nil, err
	}
	r.audit = func() error { return r.accounts.audit(r.ctx, r.servers) }
	return callersOf(goClient, swap)(r)
}

// watched writes a key, and waits until each of some watches of its prefix has reported the write.
func watched(nominalWatches int) operation {
	return func(r *trial) (callerSource, error) {
		ctx, c, err := r.sharedClient()
		if err != nil {
			return nil, err
		}
		watches := r.batchSize(nominalWatches)
		// Each caller takes one of the keys. Their channels receive the result of each report.
		reports := map[string]chan error{}
		unused := make(chan string, r.callers)
		for i := range r.callers {
			key := r.key("hot:", 0, i)
			reports[key] = make(chan error, watches)
			unused <- key
		}
		for range watches {
			if err := r.beginWatch(c, "hot:", reports); err != nil {
				return nil, err
			}
		}
		return func() (caller, error) {
			key := <-unused
			values := r.keys.newValueBuffer()
			return func() (int, error) {
				err := c.set(ctx, key, values.of(key))
				for i := 0; i < watches && err == nil; i++ {
					select {
					case err = <-reports[key]:
					case <-r.ctx.Done():
						err = fmt.Errorf("a watch has not reported a write: %w", r.ctx.Err())
					}
				}
				return 1, broken(err)
			}, nil
		}, nil
	}
}

// beginWatch returns when a watch is confirmed. The watch ends with the trial, and its error ends the trial.
func (r *trial) beginWatch(c watchClient, prefix string, reports map[string]chan error) error {
	confirmed := make(chan struct{})
	r.background.Go(func() {
		isConfirmed := false
		for entries, err := range c.watch(r.ctx, prefix) {
			if err != nil {
				r.cancel(err)
				return
			}
			if !isConfirmed {
				isConfirmed = true
				close(confirmed)
			}
			for _, e := range entries {
				select {
				case reports[e.Key] <- checkValue(r.keys.keySpace, e.Key, e.Value):
				default:
					r.cancel(fmt.Errorf("a watch reports a write to %s that no caller awaits", e.Key))
				}
			}
		}
	})
	select {
	case <-confirmed:
		return nil
	case <-r.ctx.Done():
		return context.Cause(r.ctx)
	}
}

func firstKey(keys *keySpace) string { return keys.at(0) }

// etcdUpdates reads a key, and writes it if it is unchanged. It repeats the write after a conflict.
func etcdUpdates(choose func(*keySpace) string) operation {
	return func(r *trial) (callerSource, error) {
		return r.perClient(overGRPC, func(ctx context.Context, shared rangeClient) caller {
			c := shared.(etcdClient)
			values := r.keys.newValueBuffer()
			return func() (int, error) {
				key := choose(r.keys.keySpace)
				entries, err := c.Read(ctx, key)
				for swapped := false; err == nil && !swapped; {
					entries[0].Value = values.of(key)
					swapped, err = c.Swap(ctx, entries)
				}
				return 1, err
			}
		})
	}
}

func (c kvClient) scan(ctx context.Context, prefix string, sorts bool, limit int) (entries []entry, err error) {
	for item, err := range c.Scan(ctx, prefix, client.ScanOptions{Sorted: sorts, Limit: limit}) {
		if err != nil {
			return nil, err
		}
		entries = append(entries, entry{Key: item.Key, Value: item.Data})
	}
	return entries, nil
}

func (c kvClient) count(ctx context.Context, prefix string) (int, error) {
	count, err := c.Count(ctx, client.Range{Prefix: prefix})
	return int(count), err
}

func (c kvClient) watch(ctx context.Context, prefix string) iter.Seq2[[]entry, error] {
	return func(yield func([]entry, error) bool) {
		for event, err := range c.Watch(ctx, prefix, "") {
			var entries []entry
			for _, change := range event.Changes {
				entries = append(entries, entry{Key: change.Key, Value: change.Data})
			}
			if !yield(entries, err) {
				return
			}
		}
	}
}

// scan reads one page.
func (c *httpConn) scan(_ context.Context, prefix string, sorts bool, limit int) (entries []entry, err error) {
	if limit == wholePrefix {
		limit = api.MaxScanItems
	}
	body, err := c.do(http.MethodGet, fmt.Sprintf("%s?prefix=%s&sorted=%t&limit=%d", kvwire.PathScan, url.QueryEscape(prefix), sorts, limit), nil)
	if err != nil {
		return nil, err
	}
	// The types of package api take several times as long to decode. Random values are in base64.
	var page struct {
		Items []struct {
			Key   string
			Value []byte `json:"value_base64"`
		}
	}
	err = json.Unmarshal(body, &page)
	for _, item := range page.Items {
		entries = append(entries, entry{Key: item.Key, Value: item.Value})
	}
	return entries, err
}

func (c etcdClient) scan(ctx context.Context, prefix string, _ bool, limit int) ([]entry, error) {
	return c.Range(ctx, prefix, limit)
}

func (c etcdClient) count(ctx context.Context, prefix string) (int, error) {
	return c.Count(ctx, prefix)
}

func (c etcdClient) watch(ctx context.Context, prefix string) iter.Seq2[[]entry, error] {
	return c.Watch(ctx, prefix)
}

// Batch executes sets. It skips a repeated key, which etcd rejects.
func (c etcdClient) Batch(ctx context.Context, commands ...api.Command) ([]api.Result, error) {
	var entries []entry
	for _, command := range commands {
		key := string(command.Key)
		if !slices.ContainsFunc(entries, func(e entry) bool { return e.Key == key }) {
			entries = append(entries, entry{Key: key, Value: command.Value})
		}
	}
	return nil, c.PutAll(ctx, entries)
}

func (c etcdClient) MGet(ctx context.Context, keys ...string) (results []api.Result, err error) {
	entries, err := c.GetAll(ctx, keys...)
	for _, e := range entries {
		results = append(results, api.Result{Value: e.Value})
	}
	return results, err
}
