package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
)

func sampleChunk() []byte {
	return appendToChunk(nil, []layout.Item{
		{Key: []byte("a"), Value: layout.Value{Data: []byte("one"), Epoch: 1, LSN: 2, Expires: 3}},
		{Key: []byte("b"), Value: layout.Value{Epoch: 3, LSN: 1<<64 - 1}},
	})
}

func TestChunkDetectsEveryFlippedBit(t *testing.T) {
	chunk := sampleChunk()
	for at := range chunk {
		for bit := range 8 {
			b := bytes.Clone(chunk)
			b[at] ^= 1 << bit
			if _, err := decodeChunk(b); !errors.Is(err, errInvalidChunk) {
				t.Fatalf("bit %d of byte %d flipped: %v, want ErrInvalid", bit, at, err)
			}
		}
		if _, err := decodeChunk(chunk[:at]); !errors.Is(err, errInvalidChunk) {
			t.Fatalf("cut to %d bytes: %v, want ErrInvalid", at, err)
		}
	}
	if items, err := decodeChunk(appendToChunk(nil, nil)); err != nil || len(items) != 0 {
		t.Errorf("an empty chunk decodes as %v, %v", items, err)
	}
}

func FuzzDecodeChunk(f *testing.F) {
	f.Add(sampleChunk())
	f.Add(appendToChunk(nil, nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if n := len(b) - chunkTrailer; n >= 0 {
			binary.LittleEndian.PutUint32(b[n:], crc32.Checksum(b[:n], castagnoli))
		}
		items, err := decodeChunk(b)
		if err != nil {
			if !errors.Is(err, errInvalidChunk) {
				t.Errorf("Decode = %v, want ErrInvalid", err)
			}
			return
		}
		if again := appendToChunk(nil, items); !bytes.Equal(again, b) {
			t.Errorf("%x decodes, but encodes again as %x", b, again)
		}
	})
}

// appendToChunk appends the items to dst, encoded as a chunk. Keys must be shorter
// than 64 KiB.
func appendToChunk(dst []byte, items []layout.Item) []byte {
	w := beginChunk(dst)
	for i := range items {
		if items[i].Placeholder != nil {
			w.AddPlaceholder(items[i])
		} else {
			w.Add(items[i].Key, items[i].Value)
		}
	}
	return w.End()
}
