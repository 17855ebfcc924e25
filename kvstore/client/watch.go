package client

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"time"

	secured "github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client/clusterview"
)

const (
	// watchSilence is how long a node may send nothing. It sends an event every ten seconds
	// even if nothing changes.
	watchSilence = 25 * time.Second
	// watchRetry is the delay before the client asks the next node.
	watchRetry = 100 * time.Millisecond
	// maxEventBytes limits the size of an event. Nodes send at most half of it.
	maxEventBytes = 64 << 20
)

// Event reports changes of keys. The changes of a batch in one partition are in one event, unless it is a
// large request that has written more than about 1 MiB there.
type Event struct {
	Changes []Change
	// Cursor continues the watch after this event, for example in another process.
	Cursor string
}

// Change is a committed change of a key. If Deleted or Type is set, Data is empty.
type Change struct {
	Key string
	Value
	Deleted bool
	// Type is set if the key is now a collection, as in [api.Change].
	Type string
	// Expired is set with Deleted if the value has expired.
	Expired bool
}

// Watch returns an iterator over the changes of all keys with a prefix. It reports every
// change once, and those of a key in order. It continues on another node when a node fails.
//
// With an empty cursor, the watch reports the writes that begin after its first event,
// which has no changes. With the cursor of an earlier event, it continues after that event.
// The iterator ends after an error. The error matches [api.ErrHistoryGone] if the changes
// after the cursor are no longer known: then read the keys again and start a new watch.
// That includes the case that the endpoints now lead to another cluster.
//
// The error matches [api.ErrUnavailable] if the first event does not arrive within
// [Config.Timeout]. After that event, the watch waits for nodes that are down. It ends if the
// nodes no longer accept the token, with an error that matches [api.ErrUnauthenticated].
func (c *Client) Watch(ctx context.Context, prefix, cursor string) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		ctx := clusterview.Pin(ctx)
		w := watcher{client: c, prefix: prefix, cursor: cursor, yield: yield, heard: time.Now(), stall: clusterview.BeginStall[*api.Error]()}
		for {
			before := w.number
			addr := c.view.Ring.Pick()
			err := w.connect(ctx, addr)
			if w.number != before {
				w.heard, w.stall = time.Now(), clusterview.BeginStall[*api.Error]()
			}
			if w.done {
				return
			}
			w.stall.Add(addr, err)
			if err := cmp.Or(ctx.Err(), w.final(err)); err != nil {
				yield(Event{}, fmt.Errorf("watch %s: %w", quote(prefix), err))
				return
			}
			_ = sleep.For(ctx, watchRetry) // the next attempt reports the end of the context
		}
	}
}

// errEvents is returned if an event is missing or repeated.
var errEvents = errors.New("the events do not follow each other")

type watcher struct {
	client *Client
	prefix string
	cursor string
	// number is that of the last event, and 0 if it is not known.
	number uint64
	yield  func(Event, error) bool
	// done is set when the caller wants no more events.
	done bool
	// heard is the time of the start, or when the last connection with events ended.
	heard time.Time
	// rejections counts the consecutive attempts that ended with a [rejection].
	rejections int
	stall      clusterview.Stall[*api.Error]
}

// rejection is a failure that another attempt at the same endpoint would repeat.
type rejection struct{ error }

func (r rejection) Unwrap() error { return r.error }

// final returns the error that ends the watch after a failed attempt, or nil to try again.
func (w *watcher) final(err error) error {
	overdue := time.Since(w.heard) >= w.client.timeout
	if r, ok := errors.AsType[rejection](err); ok {
		if w.rejections++; overdue || w.rejections >= len(w.client.view.Ring.All()) {
			return r.error
		}
		return nil
	}
	w.rejections = 0
	refused := (*api.Error)(nil)
	switch {
	case w.number != 0 && clusterview.IsFinal(err):
		return api.Errorf(api.CodeHistoryGone, "%v: read the keys again, and start a new watch", err).With("reason", api.ReasonOtherCluster)
	case errors.Is(err, errEvents), errors.As(err, &refused) && refused.Code != api.CodeUnavailable:
		return err
	case w.number == 0 && overdue:
		return fmt.Errorf("%w: %w", api.Errorf(api.CodeUnavailable, "it could not begin within %v", w.client.timeout), w.stall.Cause)
	case !w.client.config.ShouldRetry(Retry{w.stall.Duration, w.stall.Cause}):
		return fmt.Errorf("%w: %w", api.Errorf(api.CodeUnavailable, "no node could serve it"), w.stall.Cause)
	default:
		return nil
	}
}

// patience returns how long an endpoint may take for its first event. Until the watch has
// begun, the endpoints share the timeout.
func (w *watcher) patience() time.Duration {
	if w.number != 0 {
		return watchSilence
	}
	c := w.client
	return max(watchRetry, min(max(c.timeout/time.Duration(len(c.view.Ring.All())), time.Second), c.timeout-time.Since(w.heard)))
}

// connect reads events from one node until that fails.
func (w *watcher) connect(ctx context.Context, addr string) error {
	ring := w.client.view.Ring
	ctx, release := w.client.view.WhileInUse(ctx, addr)
	defer release()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(w.patience(), func() {
		cancel(fmt.Errorf("no event arrived from %s: if it is a proxy, turn off its buffering of responses", addr))
	})
	defer silence.Stop()
	cluster, resp, err := w.open(ctx, addr)
	if err != nil {
		ring.Skip(addr)
		if secured.IsMismatch(err) {
			return rejection{because{api.Errorf(api.CodeUnauthenticated, "%s does not accept the token: if it was replaced, use the new one (%v)", addr, err), err}}
		}
		return err
	}
	defer resp.Body.Close()
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(nil, maxEventBytes)
	lines.Split(splitLongLines())
	if resp.StatusCode != http.StatusOK {
		lines.Scan()
		ring.Skip(addr)
		err := refusalOf(lines.Bytes(), resp.Status)
		transient := resp.StatusCode >= http.StatusInternalServerError || resp.StatusCode == http.StatusRequestTimeout || resp.StatusCode == http.StatusTooManyRequests
		if !transient && !errors.As(err, new(*api.Error)) {
			return rejection{fmt.Errorf("%s answered HTTP %d: use the address of a kvnode, or check the proxy in front of it", addr, resp.StatusCode)}
		}
		return err
	}
	failed := false
	for lines.Scan() {
		line := lines.Bytes()
		if bytes.Equal(line, []byte("event: error")) {
			failed = true
		}
		data, ok := bytes.CutPrefix(line, []byte("data: "))
		if !ok {
			continue
		}
		if failed {
			return refusalOf(data, "an error")
		}
		silence.Reset(watchSilence)
		cluster.Bind(ctx)
		if err := w.take(data); err != nil || w.done {
			return err
		}
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) { // any node would send the same event again
		return tooLarge("event", maxEventBytes)
	}
	ring.Skip(addr)
	return cmp.Or(lines.Err(), errors.New("the node has ended the watch"))
}

// open sends the request for the events after the cursor.
func (w *watcher) open(ctx context.Context, addr string) (*clusterview.Cluster, *http.Response, error) {
	c := w.client
	cluster, err := c.view.Resolve(ctx, addr)
	if err != nil {
		return nil, nil, err
	}
	query := url.Values{kvwire.QueryPrefix: {w.prefix}}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+c.inDatabase(kvwire.PathWatch+"?"+query.Encode()), http.NoBody)
	if err != nil {
		return nil, nil, err
	}
	if w.cursor != "" {
		req.Header.Set("Last-Event-ID", w.cursor)
	}
	resp, err := c.transport.unlimited.Send(cluster, req)
	return cluster, resp, err
}

// splitLongLines returns a function like [bufio.ScanLines], which does not search the beginning of a long
// line again each time that more of it has arrived.
func splitLongLines() bufio.SplitFunc {
	searched := 0
	return func(data []byte, atEOF bool) (int, []byte, error) {
		if !atEOF && bytes.IndexByte(data[searched:], '\n') < 0 {
			searched = len(data)
			return 0, nil, nil
		}
		searched = 0
		return bufio.ScanLines(data, atEOF)
	}
}

func refusalOf(body []byte, status string) error {
	var e api.ErrorBody
	if json.Unmarshal(body, &e) != nil || e.Error == nil {
		return fmt.Errorf("the node answered %s", status)
	}
	return e.Error
}

// take passes one event on, after checking that it follows the last one.
func (w *watcher) take(data []byte) error {
	var e api.WatchEvent
	if err := json.Unmarshal(data, &e); err != nil {
		return fmt.Errorf("the last event is incomplete: %w", err) // it is sent again
	}
	if w.number != 0 && e.Number != w.number+1 {
		return fmt.Errorf("%w: event %d came after event %d", errEvents, e.Number, w.number)
	}
	w.number, w.cursor = e.Number, e.Cursor
	event := Event{Cursor: e.Cursor, Changes: make([]Change, len(e.Changes))}
	for i, c := range e.Changes {
		value := Value{c.Value, c.Version, time.Duration(c.TTL) * time.Millisecond}
		event.Changes[i] = Change{Key: string(c.Key), Value: value, Deleted: c.Deleted, Type: c.Type, Expired: c.Expired}
	}
	w.done = !w.yield(event, nil)
	return nil
}
