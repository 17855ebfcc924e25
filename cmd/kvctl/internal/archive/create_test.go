package archive

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

const modelPartitions = 3

// model is a cluster whose logs are slices. It needs the clock of package synctest. Each scan takes
// six seconds, so that a backup follows the logs and writes changes to files.
type model struct {
	t     *testing.T
	place directory
	conns chan net.Conn
	// closed ends Accept, and any dial that net/http continues after its request has ended.
	closed chan struct{}

	mu     sync.Mutex
	random *rand.Rand
	// logs have one change in each entry. dropped is how many entries each has lost.
	logs    [modelPartitions][]api.Change
	dropped [modelPartitions]int
	// unordered is set for release 0.6.0. busy lets each request commit.
	unordered, busy bool
	transactions    int
	// atCut is the state at the last cut, and scans counts the copies of partitions.
	atCut map[string]string
	scans int
	split bool
	// scanTime is how long each scan takes.
	scanTime time.Duration
	// resume is [Options.Continue].
	resume bool
	// fault is called before each request, and may make it fail.
	fault func(path string) error
}

func newModel(t *testing.T, seed uint64) *model {
	m := &model{t: t, resume: true, scanTime: 6 * time.Second, place: directory(t.TempDir()), conns: make(chan net.Conn), closed: make(chan struct{}), random: rand.New(rand.NewPCG(seed, 0)), fault: func(string) error { return nil }}
	for range 10 {
		m.commit()
	}
	server := &http.Server{Handler: m}
	go func() { _ = server.Serve(m) }()
	t.Cleanup(func() { _ = server.Close() })
	return m
}

func (m *model) Addr() net.Addr { return &net.TCPAddr{} }
func (m *model) Close() error   { close(m.closed); return nil }
func (m *model) Accept() (net.Conn, error) {
	select {
	case c := <-m.conns:
		return c, nil
	case <-m.closed:
		return nil, net.ErrClosed
	}
}

// commit sets or deletes a key in each partition. Keys and values are not always text.
func (m *model) commit() {
	m.transactions++
	for p := range m.logs {
		c := api.Change{Database: 15 * m.random.IntN(2), Key: []byte{byte('a' + p), byte(127 + m.random.IntN(3))}, Deleted: m.random.IntN(3) == 0}
		if !c.Deleted {
			c.Value = append([]byte{}, strings.Repeat(strconv.Itoa(m.transactions)+"\xff", m.random.IntN(3))...)
		}
		m.logs[p] = append(m.logs[p], c)
	}
}

// state returns the values by the byte of their database, followed by their key.
func (m *model) state(partitions ...[]api.Change) map[string]string {
	state := map[string]string{}
	for _, c := range slices.Concat(partitions...) {
		key := string(rune(c.Database)) + string(c.Key)
		if state[key] = string(c.Value); c.Deleted {
			delete(state, key)
		}
	}
	return state
}

func (m *model) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/cluster":
		fmt.Fprintf(w, `{"leader":"n1","protocol":%d,"config":{"partition_count":%d}}`, protocol.OldestPeer, modelPartitions)
	case kvwire.PathScan:
		m.mu.Lock()
		if m.scans++; m.busy {
			m.commit()
		}
		p, _ := strconv.Atoi(r.URL.Query().Get(kvwire.QueryPartition))
		var page api.ScanAnswer
		for key, value := range m.state(m.logs[p]) {
			if isScanned(r.URL.Query(), key) {
				page.Items = append(page.Items, api.ScanItem{Database: int(key[0]), Key: []byte(key[1:]), Value: append([]byte{}, value...)})
			}
		}
		m.mu.Unlock()
		_ = sleep.For(r.Context(), m.scanTime)
		json.NewEncoder(w).Encode(page)
	default:
		io.WriteString(w, `{}`)
	}
}

// isScanned reports whether a scan returns a key of [model.state]. Without a database in the query, it has all.
func isScanned(query url.Values, key string) bool {
	if database, err := strconv.Atoi(query.Get(kvwire.QueryDatabase)); err == nil && database != int(key[0]) {
		return false
	}
	return strings.HasPrefix(key[1:], query.Get(kvwire.QueryPrefix))
}

// call answers the routes for cuts and changes. An answer has a few changes of one partition.
func (m *model) call(ctx context.Context, _, path string, body, answer any) error {
	if path == kvwire.PathCut {
		_ = sleep.For(ctx, 100*time.Millisecond) // the cooldown between cuts
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := errors.Join(ctx.Err(), m.fault(path)); err != nil {
		return err
	}
	if m.busy {
		m.commit()
	}
	position := func(lsn int) api.LogPosition { return api.LogPosition{Epoch: 1, LSN: uint64(lsn)} }
	if cut, ok := answer.(*api.Cut); ok {
		m.atCut = m.state(m.logs[:]...)
		*cut = api.Cut{Ordered: !m.unordered, Positions: slices.Repeat([]api.LogPosition{position(len(m.logs[0]))}, modelPartitions)}
		return nil
	}
	ranges := body.(api.ChangesRequest).Logs
	want := ranges[m.random.IntN(len(ranges))]
	from, end := int(want.After.LSN), len(m.logs[want.Partition])
	if want.Through.LSN > 0 {
		end = int(want.Through.LSN)
	}
	l := api.LogChanges{Partition: want.Partition}
	switch to := min(end, from+8); {
	case from == 0:
		l.Reached = position(end)
	case from < m.dropped[want.Partition]:
		l.Gone = true
	default:
		l.Changes, l.Reached, l.More = m.logs[want.Partition][from:to], position(to), to < end
	}
	answer.(*api.ChangesAnswer).Logs = []api.LogChanges{l}
	return nil
}

// cluster returns a connection to the model. The caller closes its client.
func (m *model) cluster() Cluster {
	c, err := client.New(client.Config{Endpoints: []string{"model:1"}, ReadTimeout: time.Minute, Dial: func(context.Context, string, string) (net.Conn, error) {
		ours, theirs := net.Pipe()
		select {
		case m.conns <- theirs:
			return ours, nil
		case <-m.closed:
			return nil, net.ErrClosed
		}
	}})
	if err != nil {
		m.t.Fatal(err)
	}
	return Cluster{Client: c, Call: m.call, OutlastLarge: func(_ context.Context, do func() error) error { return do() }}
}

// backup runs Create for at most the given time, and returns its warnings.
func (m *model) backup(limit time.Duration) (warnings []string, err error) {
	c := m.cluster()
	defer c.Client.Close()
	ctx, cancel := context.WithCancel(m.t.Context())
	defer cancel()
	defer time.AfterFunc(limit, cancel).Stop()
	err = Create(ctx, c, m.place, Options{Continue: m.resume, SplitTransactions: m.split, Progress: func(Manifest) {}, Warn: func(w string) { warnings = append(warnings, w) }})
	synctest.Wait()
	return warnings, err
}

// interrupt runs a backup that ends after two partitions.
func (m *model) interrupt() {
	m.t.Helper()
	if _, err := m.backup(13 * time.Second); err == nil {
		m.t.Fatal("the backup was not interrupted")
	}
}

// finish completes the backup, and checks the number of partitions that it has copied again.
func (m *model) finish(again int) {
	m.t.Helper()
	if warnings, err := m.backup(time.Hour); err != nil || len(warnings) != again {
		m.t.Fatalf("%v, with the warnings %q; want %d of them", err, warnings, again)
	}
	m.check()
}

// check demands that the backup has the state of the last cut, and no other files.
func (m *model) check() {
	m.t.Helper()
	m.checkKeysIn(m.place)
	if files, _ := os.ReadDir(string(m.place)); len(files) != modelPartitions+1 {
		m.t.Errorf("the place has the files %v", files)
	}
}

// checkKeysIn demands that the backup in a place has the state of the last cut.
func (m *model) checkKeysIn(place Place) {
	m.t.Helper()
	manifest, err := Verify(m.t.Context(), place)
	if err != nil || manifest.Unfinished != nil {
		m.t.Fatalf("%+v, %v", manifest, err)
	}
	got := map[string]string{}
	for _, f := range manifest.Files {
		if err := readFile(m.t.Context(), place, f, func(r bulk.Record) error { got[string(rune(r.Database))+r.Key] = string(r.Value); return nil }); err != nil {
			m.t.Fatal(err)
		}
	}
	if !maps.Equal(got, m.atCut) || manifest.Keys() != len(got) {
		m.t.Errorf("the backup has %d keys: %q, want %q", manifest.Keys(), got, m.atCut)
	}
}

func TestBackupHasTheStateOfOneCutDespiteFaults(t *testing.T) {
	for seed := range uint64(6) {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t, seed)
			m.busy, m.fault = true, func(string) error {
				switch n := m.random.IntN(120); {
				case n < modelPartitions:
					m.dropped[n] = m.transactions
				case n < 8:
					return api.ErrUnavailable
				}
				return nil
			}
			for attempt := 0; ; attempt++ {
				_, err := m.backup(time.Duration(7+m.random.IntN(30)) * time.Second)
				if err == nil {
					break
				}
				if _, incomplete := Verify(t.Context(), m.place); incomplete == nil || attempt == 100 {
					t.Fatalf("seed %d: attempt %d has failed with %v, and Verify returns %v", seed, attempt, err, incomplete)
				}
			}
			m.check()
		})
	}
}

func TestContinuedBackupKeepsTheFilesThatFit(t *testing.T) {
	for name, story := range map[string]func(*testing.T, *model){
		"it adds the single writes since the interruption": func(_ *testing.T, m *model) {
			m.interrupt()
			m.set("a day later")
			m.finish(0)
		},
		"it copies only a partition whose log is gone": func(_ *testing.T, m *model) {
			m.busy = true
			m.interrupt()
			m.commit()
			m.dropped[1] = m.transactions
			m.finish(1)
		},
		"release 0.6.0 has one moment while no client writes": func(_ *testing.T, m *model) {
			m.unordered = true
			m.interrupt()
			m.set("a day later")
			m.finish(0)
		},
		"release 0.6.0 has none while clients write": func(_ *testing.T, m *model) {
			m.unordered = true
			m.interrupt()
			m.busy = true
			m.refuses("stop the clients that write")
		},
		"a release has begun the backup": func(t *testing.T, m *model) {
			m.interrupt()
			manifest, err := readManifest(t.Context(), m.place)
			manifest.Unfinished = nil
			if err := errors.Join(err, (&run{copier: copier{to: m.place}, saved: manifest.sum}).write(t.Context(), manifest)); err != nil {
				t.Fatal(err)
			}
			m.commit()
			m.finish(2)
		},
		"the merge is interrupted": func(t *testing.T, m *model) {
			m.busy = true
			m.interrupt()
			manifest, err := readManifest(t.Context(), m.place)
			if err != nil {
				t.Fatal(err)
			}
			second := string(m.place) + "/" + manifest.Files[1].Name
			m.fault = func(string) error {
				_ = os.Rename(second, second+".away") // only the first request finds it
				return nil
			}
			if _, err := m.backup(time.Hour); !errors.Is(err, os.ErrNotExist) {
				t.Fatal(err)
			}
			_ = os.Rename(second+".away", second)
			m.fault = func(path string) error { return fmt.Errorf("the merge needs no %s", path) }
			m.finish(0)
		},
		"it may split transactions if there is no cut": func(t *testing.T, m *model) {
			m.busy = true
			m.interrupt()
			m.fault = func(string) error { return api.ErrUnavailable }
			if _, err := m.backup(time.Hour); !errors.Is(err, ErrNoCut) {
				t.Fatal(err)
			}
			m.split = true
			warnings, err := m.backup(time.Hour)
			if manifest, damage := Verify(t.Context(), m.place); err != nil || damage != nil || manifest.CheckWhole() == nil || len(warnings) > 0 {
				t.Errorf("%+v, %v, %v, %q", manifest, err, damage, warnings)
			}
		},
		"logs that never last end it": func(t *testing.T, m *model) {
			m.busy, m.dropped[0] = true, 1<<30
			if _, err := m.backup(time.Hour); err == nil || !strings.Contains(err.Error(), "LOG_RETAIN_BYTES") {
				t.Error(err)
			}
		},
		"another backup to the place ends it": func(t *testing.T, m *model) {
			m.busy, m.fault = true, func(string) error {
				if m.scans == 2 {
					return os.WriteFile(string(m.place)+"/"+manifestName, []byte("{}"), 0o600)
				}
				return nil
			}
			if _, err := m.backup(time.Hour); err == nil || !strings.Contains(err.Error(), "another backup") {
				t.Error(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { story(t, newModel(t, 1)) })
		})
	}
}

func TestChangesKeepTheirOrderInTheTemporaryFile(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	b := newBuffers[int](3)
	defer b.close()
	want := map[int]string{}
	for i, p := range []int{0, 0, 1, 1, 1, 0, 1, 1} {
		want[p] += strconv.Itoa(i)
		if err := b.add(p, []byte(strconv.Itoa(i))); err != nil {
			t.Fatal(err)
		}
	}
	for p, changes := range want {
		if got, err := io.ReadAll(b.reader(p)); err != nil || string(got) != changes {
			t.Errorf("partition %d has %q, %v, want %q", p, got, err, changes)
		}
	}
}
