package resp

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/keyspace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// today is the date in a store, in milliseconds. Its clock stands still.
const today = 1_800_000_000_000

// store keeps the values of one node in memory. Its fields control how requests
// behave.
type store struct {
	// Keyspace is nil. The store only implements Each.
	Keyspace

	mu    sync.Mutex
	items map[string]command.Item
	lsn   uint64
	// failure, if set, is the error of every request.
	failure error
	// If commit is set, each value that it receives commits one request.
	commit chan struct{}
	// If hold is set, writes do not start until it is closed.
	hold chan struct{}
	// begun counts the requests that have arrived. most is the largest number
	// that were in flight at the same time.
	begun, inFlight, most atomic.Int64
}

func newStore() *store { return &store{items: map[string]command.Item{}} }

func (s *store) put(key string, value []byte) {
	s.items[string(command.UserKey([]byte(key)))] = command.Item{Found: true, Data: value}
}

// commitAll commits every request shortly after it has started, until stop is
// called.
func (s *store) commitAll() (stop func()) {
	s.commit = make(chan struct{})
	stopped, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for {
			select {
			case s.commit <- struct{}{}:
			case <-stopped:
				return
			}
		}
	}()
	return func() {
		close(stopped)
		<-done
		close(s.commit)
	}
}

func (s *store) Item(key []byte, _ command.Want) (command.Item, error) {
	return s.items[string(key)], nil
}

// Absence returns the position of the last deletion.
func (s *store) Absence(key []byte) string {
	return strconv.FormatUint(s.items[string(key)].Version.LSN, 10)
}

func (s *store) execute(by *route.Caller, m message.Request) ([]reply, error) {
	s.begun.Add(1)
	var r command.Request
	if err := r.Parse(m, by.Permissions); err != nil {
		return nil, err
	}
	if s.hold != nil && r.Writes {
		by.Task.Leave()
		defer by.Task.Return()
		select {
		case <-s.hold:
		case <-by.Context.Done():
			return nil, api.ErrUnavailable
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failure != nil {
		return nil, s.failure
	}
	o, err := new(command.Tx).Evaluate(new(r.Plan()), command.Time{Clock: 1000, DayOffset: today - 1000}, s, nil)
	if err != nil {
		return nil, err
	}
	s.lsn++
	effect.Own(effect.Entry{Effects: o.Effects})
	for _, w := range o.Effects {
		s.items[string(w.Key)] = command.Item{Found: w.Kind == effect.Set, Data: w.Value, Expires: w.Expires, Version: partition.Position{Epoch: 1, LSN: s.lsn}}
	}
	if o.Rejected != nil {
		return nil, o.Rejected
	}
	return o.Replies, nil
}

// placed is a request that was executed, and may wait for its commit.
type placed struct {
	store     *store
	by        *route.Caller
	replies   []reply
	err       error
	committed atomic.Bool
}

// Place starts one request after the other, because the store has no other nodes.
func (s *store) Place(by *route.Caller, p *route.Pipeline, dst []route.Placed) []route.Placed {
	p.Unordered = true // so that the server expects no group
	return append(dst, s.place(by, p.Take()))
}

func (s *store) place(by *route.Caller, m message.Request) route.Placed {
	p := &placed{store: s, by: by}
	p.replies, p.err = s.execute(by, m)
	s.most.Store(max(s.most.Load(), s.inFlight.Add(1)))
	if p.committed.Store(s.commit == nil); s.commit != nil {
		go func() {
			<-s.commit
			p.committed.Store(true)
			by.Task.Wake()
		}()
	}
	return p
}

// Done is false even after the commit, so that the client queues the answer.
func (p *placed) Done() bool { return p.store.commit == nil }

func (p *placed) Size() int { return message.Size(p.replies...) }

func (p *placed) Wait() ([]reply, error) {
	for !p.committed.Load() {
		p.by.Task.Sleep(time.Time{})
	}
	p.store.inFlight.Add(-1)
	return p.replies, p.err
}

func (s *store) Do(by *route.Caller, m message.Request) ([]reply, error) {
	return s.place(by, m).Wait()
}

func (*store) ReadHere(*route.Caller, message.Request) (command.Response, bool) {
	return command.Response{}, false
}

func (*store) EndPipeline(*route.Caller) {}

func (*store) ReportRejection(int, []message.Args, error) {}

// Spread makes a request for each key.
func (s *store) Spread(by *route.Caller, a args, hold func(int) error) (all reply, err error) {
	for _, key := range a[1:] {
		replies, err := s.Do(by, message.Request{Commands: []args{{a[0], key}}})
		if err == nil {
			err = hold(message.Size(replies...))
		}
		if err != nil {
			return all, err
		}
		all = reply{Kind: replies[0].Kind, Int: all.Int + replies[0].Int, Items: append(all.Items, replies[0].Items...)}
	}
	return all, nil
}

// Each passes pages of two keys. The keys of this node are those that begin with "local".
func (s *store) Each(_ context.Context, v keyspace.View, pattern []byte, f func([]api.ScanItem) error) error {
	var keys []api.ScanItem
	s.mu.Lock()
	for _, stored := range slices.Sorted(maps.Keys(s.items)) {
		if key := []byte(stored[1:]); s.items[stored].Found && datatype.MatchGlob(pattern, key) && (!v.Local || datatype.MatchGlob([]byte("local*"), key)) {
			keys = append(keys, api.ScanItem{Key: key})
		}
	}
	s.mu.Unlock()
	for page := range slices.Chunk(keys, 2) {
		if err := f(page); err != nil {
			return err
		}
	}
	return nil
}

// testMap has four partitions, the last without a primary.
func testMap() *clusterkit.Map {
	m := &clusterkit.Map{Version: 7, Config: clusterkit.Config{Hash: clusterkit.HashCRC16Slots}}
	for _, id := range []string{"a", "b", "mute"} {
		n := clusterkit.Node{ID: id, Alive: true}
		if id != "mute" {
			n.Services = map[string]string{}
		}
		m.Nodes = append(m.Nodes, n)
	}
	m.Nodes[0].Services[ClusterService] = "10.0.0.1:7001"
	m.Nodes[1].Services[ClusterService] = "10.0.0.2:7002"
	for i, primary := range []string{"a", "a", "b", ""} {
		m.Partitions = append(m.Partitions, clusterkit.Partition{Index: i, Primary: primary})
	}
	return m
}
