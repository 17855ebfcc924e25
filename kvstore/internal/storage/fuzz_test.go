package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"testing"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/valuelog"
)

func FuzzDecodeCheckpoint(f *testing.F) {
	f.Add(Checkpoint{Generation: 1, Position: partition.Position{Epoch: 2, LSN: 3}, Sum: Sum{4, 5}}.encode())
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		if n := len(b) - 4; n >= 0 {
			binary.LittleEndian.PutUint32(b[n:], crc32.Checksum(b[:n], castagnoli))
		}
		c, err := decodeCheckpoint(b)
		if err != nil {
			if len(b) != checkpointBytes && !errors.Is(err, ErrCorrupt) {
				t.Errorf("%v, want ErrCorrupt", err)
			}
			return
		}
		if again := c.encode(); !bytes.Equal(again, b) {
			t.Errorf("%x decodes, but encodes again as %x", b, again)
		}
	})
}

func FuzzStored(f *testing.F) {
	key := []byte("key")
	for _, data := range []string{"", "value"} {
		f.Add(small(f, "key", Value{Data: []byte(data), Epoch: 2, LSN: 3, Expires: 4}))
	}
	f.Add(layout.AppendLocation(append([]byte{layout.FormatLarge}, make([]byte, layout.ValueHeader-1)...), valuelog.Location{File: 1, Offset: 2, Length: 3}))
	values, err := valuelog.Open(valuelog.Options{Dir: f.TempDir()})
	if err != nil {
		f.Fatal(err)
	}
	s := &Store{values: values}
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) >= layout.ValueHeader && b[0] == layout.FormatSmall {
			v := Value{Data: b[layout.ValueHeader:], Epoch: binary.LittleEndian.Uint64(b[1:]), LSN: binary.LittleEndian.Uint64(b[9:]), Expires: binary.LittleEndian.Uint64(b[17:])}
			binary.LittleEndian.PutUint32(b[layout.ValueHeader-4:], layout.ValueCRC(1, key, v))
		}
		v, err := s.read(layout.Generation{Partition: 1}, key, b)
		if err != nil {
			if !errors.Is(err, ErrCorrupt) {
				t.Errorf("%v, want ErrCorrupt", err)
			}
			return
		}
		describe(new(layout.Hasher), b, key)
		if again := small(t, "key", v); len(v.Data) < layout.LargeValue && !bytes.Equal(again, b) {
			t.Errorf("%x decodes, but encodes again as %x", b, again)
		}
	})
}

func FuzzParseGeneration(f *testing.F) {
	f.Add(layout.Generation{Partition: 1, Number: 2}.Key([]byte("key")))
	f.Add(layout.CheckpointKey(7))
	f.Fuzz(func(t *testing.T, key []byte) {
		g, ok := layout.ParseGeneration(key)
		if !ok {
			return
		}
		if next := after(key); bytes.Compare(next, g.AppendPrefix(nil)) <= 0 {
			t.Errorf("after %x of %+v comes %x", key, g, next)
		}
	})
}

func FuzzDecodeLoadRecord(f *testing.F) {
	r := loadRecord{9, Origin{1, "node", "store", "pin", partition.Position{Epoch: 2, LSN: 3}, Sum{4, 5}}, Loaded{Sum{6, 7}, 8, []byte("key")}}
	f.Add(r.encode())
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		if n := len(b) - 4; n >= 0 {
			binary.LittleEndian.PutUint32(b[n:], crc32.Checksum(b[:n], castagnoli))
		}
		r, err := decodeLoadRecord(b)
		if err != nil {
			if !errors.Is(err, ErrCorrupt) {
				t.Errorf("%v, want ErrCorrupt", err)
			}
			return
		}
		if again := r.encode(); !bytes.Equal(again, b) {
			t.Errorf("%x decodes, but encodes again as %x", b, again)
		}
	})
}
