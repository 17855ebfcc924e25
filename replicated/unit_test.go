package replicated

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/gob"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/testkit/testdisk"
	"github.com/skshohagmiah/clusterkit/replicated/internal/statediff"
)

func FuzzDecodeEntry(f *testing.F) {
	f.Add(entry{clock: 1 << 40, key: "key", id: "id", data: []byte("data")}.encode())
	f.Add(entry{key: "key", data: []byte("data"), outcome: outcome{applied, 7, []byte("answer"), []byte("result")}}.encode())
	f.Add(entry{}.encode())
	f.Add([]byte{entryVersion, 0, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1})
	f.Fuzz(func(t *testing.T, b []byte) {
		e, err := decodeEntry(b)
		if err != nil {
			return
		}
		again, err := decodeEntry(e.encode())
		if err != nil || !reflect.DeepEqual(again, e) {
			t.Errorf("%x: %+v became %+v, %v", b, e, again, err)
		}
	})
}

func TestLimitsOfACommand(t *testing.T) {
	long := strings.Repeat("k", MaxKeyBytes+1)
	for name, tt := range map[string]struct {
		entry entry
		want  string
	}{
		"greatest":        {entry: entry{key: long[1:], id: long[1:], data: make([]byte, MaxDataBytes)}},
		"no key":          {entry: entry{id: "id"}, want: "key: must not be empty"},
		"key too long":    {entry: entry{key: long}, want: "key: 4097 bytes"},
		"ID too long":     {entry: entry{key: "k", id: long}, want: "id: 4097 bytes"},
		"data too long":   {entry: entry{key: "k", data: make([]byte, MaxDataBytes+1)}, want: "data: 1048577 bytes"},
		"data may be nil": {entry: entry{key: "k"}},
	} {
		t.Run(name, func(t *testing.T) {
			err := tt.entry.check()
			if tt.want == "" {
				if err != nil {
					t.Error(err)
				}
				return
			}
			if !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("%v, want %q", err, tt.want)
			}
			// No correct primary sends such an entry.
			if err := new(machines[*ledger]).Check(tt.entry.encode()); !errors.Is(err, engine.ErrTooLarge) {
				t.Errorf("a replica answers %v", err)
			}
		})
	}
}

// someHeader and someState are what the tests of snapshots write.
var someHeader = header{at: partition.Position{Epoch: 3, LSN: 70}, sum: engine.Sum{Count: 60, Digest: 1 << 63}, clock: 5000}

func someState() (*ledger, *answers) {
	l, known := newLedger(), &answers{}
	_, _ = l.Apply(Command{Key: "key", Data: []byte("tag")})
	known.add(request{"key", "id"}, answer{Data: []byte("old")}, 4000)
	known.add(request{"key", "id 2"}, answer{Refused: true, Refusal: "no"}, 5000)
	return l, known
}

var ledgers = program[*ledger]{create: newLedger}

func writeSome(t *testing.T) (name string) {
	t.Helper()
	name = filepath.Join(testdisk.TempDir(t), "partition-0.snapshot")
	l, known := someState()
	s := &state[*ledger]{program: ledgers, app: l, known: *known, header: someHeader}
	if _, err := s.write(name); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestSnapshotIsRestored(t *testing.T) {
	s, err := ledgers.read(writeSome(t))
	if err != nil {
		t.Fatal(err)
	}
	state, known, h := s.app, s.known, s.header
	h.size, h.crc = 0, 0
	if wantState, wantKnown := someState(); h != someHeader || !reflect.DeepEqual(state, wantState) || !reflect.DeepEqual(known, *wantKnown) {
		t.Errorf("%+v with %+v and %+v", h, state, known)
	}
}

// Every damaged snapshot is found: it is cut, longer, or has a changed bit anywhere.
func TestDamageIsFound(t *testing.T) {
	name := writeSome(t)
	intact, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	verify := func(b []byte) error {
		if err := os.WriteFile(name, b, 0o600); err != nil {
			t.Fatal(err)
		}
		f, err := os.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = f.Close() }() // it was only read
		_, err = verifySnapshot(f)
		return err
	}
	if err := verify(intact); err != nil {
		t.Fatal(err)
	}
	for i := range intact {
		if err := verify(intact[:i]); !errors.Is(err, engine.ErrCorrupt) {
			t.Errorf("cut at %d: %v", i, err)
		}
		intact[i] ^= 1 << (i % 8)
		if err := verify(intact); !errors.Is(err, engine.ErrCorrupt) {
			t.Errorf("byte %d changed: %v", i, err)
		}
		intact[i] ^= 1 << (i % 8)
	}
	if err := verify(append(intact, 0)); !errors.Is(err, engine.ErrCorrupt) {
		t.Errorf("with another byte: %v", err)
	}
}

// A snapshot that a later version has written is not damaged. The node does not start,
// so that nothing replaces it.
func TestSnapshotOfALaterVersion(t *testing.T) {
	name := writeSome(t)
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	copy(b, "CKS2")
	binary.LittleEndian.PutUint32(b[headerSize-4:], crc32.Checksum(b[:headerSize-4], castagnoli))
	if err := os.WriteFile(name, b, 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = openMachines(filepath.Dir(name), ledgers, nil, slog.New(slog.DiscardHandler))
	if err == nil || !strings.Contains(err.Error(), `"CKS2"`) {
		t.Errorf("%v", err)
	}
}

// applying returns a machine that can only apply commands.
func applying(f func(Command) ([]byte, error)) *machine[function] {
	p := program[function]{create: func() function { return f }}
	return &machine[function]{all: &machines[function]{clock: engine.NewClock()}, state: p.empty()}
}

func logged(c entry) partition.Entry { return partition.Entry{Epoch: 1, LSN: 1, Data: c.encode()} }

// function is a state machine without a state.
type function func(Command) ([]byte, error)

func (f function) Apply(c Command) ([]byte, error) { return f(c) }
func (function) Snapshot(io.Writer) error          { return nil }
func (function) Restore(io.Reader) error           { return nil }

func TestWhatStopsACopy(t *testing.T) {
	accepted := outcome{verdict: applied, digest: digest(0, answer{Data: []byte("yes")})}
	answers := func(text string, err error) function {
		return func(Command) ([]byte, error) { return []byte(text), err }
	}
	panics := func(Command) ([]byte, error) { panic("oops") }
	unknown := answers("", fmt.Errorf("v2: %w", ErrUnknownCommand))
	for name, tt := range map[string]struct {
		logged outcome
		apply  function
		want   error
	}{
		"same answer":             {accepted, answers("yes", nil), nil},
		"other answer":            {accepted, answers("no", nil), errDiffers},
		"refusal":                 {accepted, answers("yes", errors.New("sold out")), errDiffers},
		"panic":                   {accepted, panics, errDiffers},
		"unknown command":         {accepted, unknown, errOutdated},
		"refused by the primary":  {outcome{verdict: refused}, unknown, nil},
		"repetition":              {outcome{verdict: repeated}, unknown, nil},
		"no outcome, panic":       {outcome{}, panics, nil},
		"no outcome, and unknown": {outcome{}, unknown, errOutdated},
	} {
		s := applying(tt.apply).state
		_ = s.follow(logged(entry{key: "key", outcome: tt.logged}))
		if got := cmp.Or(s.stopped, &stop{}).cause; !errors.Is(got, tt.want) {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}

func TestSnapshotOfANewerVersionIsNotAdopted(t *testing.T) {
	type newer struct {
		Keys   map[string]*cell
		Frozen []string
	}
	l, _ := someState()
	for name, tt := range map[string]struct {
		written any
		want    bool
	}{"same version": {l, true}, "one field less": {struct {
		Keys map[string]*struct{ Last string }
	}{map[string]*struct{ Last string }{"key": {"tag"}}}, true}, "one more field": {newer{l.Keys, []string{"ann"}}, false}} {
		var b bytes.Buffer
		if err := gob.NewEncoder(&b).Encode(tt.written); err != nil {
			t.Fatal(err)
		}
		size := b.Len()
		restored, err := ledgers.restore(&b)
		if err = cmp.Or(err, ledgers.understands(restored, size, statediff.Shape(reflect.TypeOf(tt.written)))); (err == nil) != tt.want {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// The answers that are remembered depend on the time of the commands only.
func TestAnswersExpire(t *testing.T) {
	const minute = 60_000
	for _, tt := range []struct {
		after    uint64
		repeated bool
	}{{after: 0, repeated: true}, {after: 9 * minute, repeated: true}, {after: 10 * minute}} {
		calls := 0
		m := applying(func(Command) ([]byte, error) {
			calls++
			return nil, nil
		})
		for _, c := range []entry{{clock: minute, key: "key", id: "id"}, {clock: minute + tt.after, key: "other"}, {key: "key", id: "id"}, {key: "other", id: "id"}} {
			m.follow(logged(c))
		}
		if want := map[bool]int{true: 3, false: 4}[tt.repeated]; calls != want {
			t.Errorf("after %d ms: %d calls, want %d", tt.after, calls, want)
		}
	}
}

// A new primary may have a clock that is behind.
func TestTimeOfCommandsNeverGoesBack(t *testing.T) {
	var times []int64
	m := applying(func(c Command) ([]byte, error) {
		times = append(times, c.Time.UnixMilli())
		if c.Time.Location() != time.UTC {
			t.Errorf("the time is in %s, which can differ between nodes", c.Time.Location())
		}
		return nil, nil
	})
	ahead := uint64(time.Now().Add(time.Hour).UnixMilli())
	for _, clock := range []uint64{ahead, ahead - 5, ahead + 1} {
		m.follow(logged(entry{clock: clock, key: "key"}))
	}
	if want := []int64{int64(ahead), int64(ahead), int64(ahead + 1)}; !slices.Equal(times, want) {
		t.Errorf("times %d, want %d", times, want)
	}
	if now := m.clock.Now(); now < ahead {
		t.Errorf("as the primary, this node would continue at %d, and not at %d", now, ahead)
	}
}

func TestAttachNamesTheWrongOption(t *testing.T) {
	for want, tt := range map[string]struct {
		managed bool
		o       Options
	}{
		"ManagedReplication": {},
		"CopyBytesPerSecond": {managed: true, o: Options{CopyBytesPerSecond: 1}},
	} {
		dir := testdisk.TempDir(t)
		ck, err := clusterkit.NewClusterKit(clusterkit.Options{
			NodeID: "node-1", HTTPAddr: ":0", RaftAddr: ":0", DataDir: dir, Bootstrap: true, ManagedReplication: tt.managed,
		})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Attach(ck, dir, newLedger, tt.o); !errors.Is(err, clusterkit.ErrOptions) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want an error that names %s", err, want)
		}
		if err := ck.Stop(); err != nil {
			t.Error(err)
		}
	}
}

// A program can give up between Open and Run.
func TestCloseWithoutRun(t *testing.T) {
	dir := testdisk.TempDir(t)
	for range 2 {
		s, err := Open(clusterkit.Options{
			NodeID: "node-1", HTTPAddr: ":0", RaftAddr: ":0", DataDir: dir, Bootstrap: true, Logger: slog.New(slog.DiscardHandler),
		}, newLedger, Options{})
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
}
