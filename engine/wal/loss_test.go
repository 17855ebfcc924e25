package wal

import (
	"bytes"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

func withHighWater(fs *memFS) Options {
	return Options{Dir: "log", HighWaterFile: "high-water", FS: fs, SegmentBytes: 4 << 10}
}

// writeEntries returns a closed log with n entries, each in a group of its own.
func writeEntries(t *testing.T, n uint64, replicated bool) *memFS {
	fs := newMemFS()
	l, _ := mustOpen(t, withHighWater(fs))
	l.SetReplicated(replicated)
	for lsn := range n {
		mustAppend(t, l, entry(1, 1, lsn+1, strings.Repeat("v", 600)))
	}
	await.True(t, "the next segment is prepared", l.prepared)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	return fs.crash(nil)
}

func (m *memFS) contents() map[string][]byte {
	all := map[string][]byte{}
	for _, name := range m.list() {
		all[name] = m.read(name)
	}
	return all
}

func flipEachSector(b []byte) {
	for at := 9; at < len(b); at += durablefs.Sector {
		b[at] ^= 1
	}
}

// damageFrom damages a segment from an offset on, and sometimes all later segments.
func damageFrom(fs *memFS, segments []string, random *rand.Rand) {
	if random.IntN(2) == 0 {
		segments = segments[:1]
	}
	from := random.IntN(2) * random.IntN(8) * durablefs.Sector
	kind := random.IntN(5)
	for _, name := range segments {
		file := fs.names[name]
		switch kind {
		case 0:
			delete(fs.names, name)
		case 1:
			file.data = file.data[:from]
		case 2:
			clear(file.data[from:])
		case 3:
			flipEachSector(file.data[from:])
		case 4:
			for i := from; i < len(file.data); i++ {
				file.data[i] = byte(random.Uint32())
			}
		}
		from = 0
	}
}

func TestDamagedLogKeepsItsEndOrIsRefusedUnchanged(t *testing.T) {
	refused := 0
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		acknowledged := 1 + random.Uint64N(12)
		fs := writeEntries(t, acknowledged, false)
		segments := slices.DeleteFunc(fs.list(), func(name string) bool { return !strings.HasPrefix(name, "log/") })
		damageFrom(fs, segments[random.IntN(len(segments)):], random)
		before := fs.contents()

		l, found, err := Open(withHighWater(fs))
		if err != nil {
			refused++
			if !errors.Is(err, ErrCorrupt) || !maps.EqualFunc(before, fs.contents(), bytes.Equal) {
				t.Fatalf("seed %d: the error is not ErrCorrupt, or files have changed: %v", seed, err)
			}
			continue
		}
		// The engine notices a missing beginning, because only it knows what the storage has.
		if last := found.Partitions[1].Last.LSN; last != acknowledged {
			t.Fatalf("seed %d: the log opens with %d of %d entries", seed, last, acknowledged)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if refused < 100 {
		t.Errorf("only %d logs were refused, so the damage hardly hits", refused)
	}
}

// Earlier releases wrote no high-water mark.
func TestLostSegmentIsNoticedWithoutAHighWaterMark(t *testing.T) {
	for _, segment := range []uint32{1, 2} {
		fs := writeEntries(t, uint64(3*segment), false)
		delete(fs.names, "high-water")
		l, _ := mustOpen(t, withHighWater(fs.crash(nil)))
		mustAppend(t, l, StateRecord(2, []byte("the intact log works")))

		flipEachSector(fs.names[segmentName("log", segment)].data)
		_, _, err := Open(withHighWater(fs))
		if _, lost := errors.AsType[*LossError](err); !lost {
			t.Errorf("segment %d is damaged: Open = %v", segment, err)
		}
	}
}

func TestLossIsAcceptedOnceIfReplicatedOrAgreed(t *testing.T) {
	for _, replicated := range []bool{true, false} {
		fs := writeEntries(t, 2, replicated)
		damaged := fs.names[segmentName("log", 1)].data
		flipEachSector(damaged)
		lastCopy := withHighWater(fs)
		lastCopy.LastCopy = true
		if _, err := inspect(lastCopy); !errors.Is(err, ErrCorrupt) {
			t.Errorf("replicated %v: as the last copy, Inspect = %v", replicated, err)
		}
		if !replicated {
			fs.names["log"+consentSuffix] = &memNode{}
		}

		l, found := mustOpen(t, withHighWater(fs))
		kept, _ := fs.List(found.KeptIn)
		if found.Loss == "" || len(kept) != 1 || !bytes.HasPrefix(damaged, fs.read(found.KeptIn+"/"+kept[0])) {
			t.Errorf("replicated %v: the loss is %q, and the copies are %v", replicated, found.Loss, kept)
		}
		mustAppend(t, l, entry(1, 2, 1, "new"))
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		if found, err := inspect(lastCopy); err != nil || found.Loss != "" {
			t.Errorf("replicated %v: the next start finds %+v, %v", replicated, found, err)
		}
		clear(fs.names[segmentName("log", 1)].data)
		if _, err := inspect(lastCopy); !errors.Is(err, ErrCorrupt) {
			t.Errorf("replicated %v: after a second loss, Inspect = %v", replicated, err)
		}
	}
}

func TestMissingDirectoryIsALossOnlyIfTheLogHasExisted(t *testing.T) {
	dir := t.TempDir()
	opts := Options{Dir: dir + "/log", HighWaterFile: dir + "/high-water", SegmentBytes: 4 << 10, MustExist: true}
	for range 2 {
		if _, _, err := Open(opts); !errors.Is(err, ErrCorrupt) {
			t.Fatalf("Open = %v", err)
		}
	}
	opts.MustExist = false
	mustOpen(t, opts)
}

// A power loss at any moment, also during Open, tears writes. That never looks like a loss.
func TestPowerLossIsNoLoss(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		fs := newMemFS()
		var crashes []*memFS
		fs.setFault(func(string, string) error {
			crashes = append(crashes, fs.crashNow(random))
			return nil
		})
		lsn := uint64(0)
		for run := range 3 {
			opts := withHighWater(fs)
			opts.RetainBytes = 8 << 10
			l, _ := mustOpen(t, opts)
			l.SetReplicated(run == 1)
			for range 8 {
				lsn++
				mustAppend(t, l, entry(1, 1, lsn, strings.Repeat("v", int(seed*lsn%1500))))
				l.Applied(1, lsn)
			}
			if err := l.Close(); err != nil {
				t.Fatal(err)
			}
		}
		for i, crashed := range crashes {
			if found, err := inspect(withHighWater(crashed)); err != nil || found.Loss != "" {
				t.Fatalf("seed %d, crash %d: %+v, %v", seed, i, found, err)
			}
		}
	}
}

// inspect returns what a [Reader] finds.
func inspect(opts Options) (*Recovery, error) {
	r, err := OpenReader(opts)
	if err != nil {
		return nil, err
	}
	return r.Recovery, r.Close()
}
