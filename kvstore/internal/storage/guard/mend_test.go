package guard

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/dgraph-io/badger/v4/table"
	"github.com/dgraph-io/badger/v4/y"
)

const (
	tableKeys = 600
	blockSize = 1 << 10
)

var tableOptions = table.Options{BlockSize: blockSize, BloomFalsePositive: 0.01, TableSize: 1 << 20}

func buildTable() []byte {
	builder := table.NewTableBuilder(tableOptions)
	defer builder.Close()
	for i := range tableKeys {
		builder.Add(y.KeyWithTs(fmt.Appendf(nil, "key %04d", i), 7), y.ValueStruct{Value: fmt.Append(nil, "value of ", i)}, 0)
	}
	return builder.Finish()
}

// readWithBadger returns the number of entries that are as they were written.
func readWithBadger(t *testing.T, content []byte) (intact int) {
	opened, err := table.OpenInMemoryTable(content, 1, &tableOptions)
	must(t, err)
	it := opened.NewIterator(table.NOCACHE)
	defer func() { must(t, it.Close()) }()
	var previous []byte
	for it.Rewind(); it.Valid(); it.Next() {
		if previous != nil && y.CompareKeys(previous, it.Key()) >= 0 {
			t.Fatalf("%q comes after %q", it.Key(), previous)
		}
		previous = bytes.Clone(it.Key())
		var key, value int
		text := string(y.ParseKey(it.Key())) + " " + string(it.Value().Value)
		if _, err := fmt.Sscanf(text, "key %d value of %d", &key, &value); err == nil && key == value {
			intact++
		}
	}
	return intact
}

func find(t *testing.T, name string, content []byte) []DamagedBlock {
	must(t, os.WriteFile(name, content, 0o600))
	blocks, err := FindDamage(name)
	must(t, err)
	return blocks
}

func TestBadgerReadsPastMendedBlocks(t *testing.T) {
	original, name := buildTable(), filepath.Join(t.TempDir(), "table")
	blocksEnd := bytes.Index(original, fmt.Append(nil, "value of ", tableKeys-1))
	mended := 0
	for seed := range uint64(600) {
		random := rand.New(rand.NewPCG(seed, 0))
		content := bytes.Clone(original)
		damaged := content[random.IntN(blocksEnd):blocksEnd]
		damaged = damaged[:min(len(damaged), 1+random.IntN(512))]
		switch seed % 3 {
		case 0:
			clear(damaged)
		case 1:
			for i := range damaged {
				damaged[i] = byte(random.Uint32())
			}
		case 2:
			damaged[0] ^= 1 << random.IntN(8)
		}
		for _, b := range find(t, name, content) {
			copy(content[b.offset:], b.mended)
			mended++
		}
		const entriesOfTwoBlocks = 2 * blockSize / 30
		if intact := readWithBadger(t, content); intact < tableKeys-entriesOfTwoBlocks {
			t.Fatalf("seed %d: %d of %d entries are left", seed, intact, tableKeys)
		}
		if again := find(t, name, content); len(again) > 0 {
			t.Fatalf("seed %d: a mended block needs mending", seed)
		}
	}
	if mended < 400 {
		t.Errorf("only %d blocks were mended", mended)
	}
}

func TestOneWrongByteInAKeyOrItsFlagsLosesNoEntry(t *testing.T) {
	original := buildTable()
	keyEnd := bytes.Index(original, []byte("value of 300")) - emptyValueSize
	for at := keyEnd - versionSize - 1; at < keyEnd+emptyValueSize; at++ {
		for _, bits := range []byte{1, 0x55} {
			content := bytes.Clone(original)
			content[at] ^= bits
			for _, b := range find(t, filepath.Join(t.TempDir(), "table"), content) {
				copy(content[b.offset:], b.mended)
			}
			if !bytes.Equal(content, original) {
				t.Errorf("the bits %#x at offset %d from the end of the key were not restored", bits, at-keyEnd)
			}
		}
	}
}

func TestADamagedValueNeedsNoMending(t *testing.T) {
	content := buildTable()
	content[bytes.Index(content, []byte("value of 300"))] ^= 1
	if blocks := find(t, filepath.Join(t.TempDir(), "table"), content); len(blocks) > 0 {
		t.Errorf("found %d blocks", len(blocks))
	}
}

func TestATableWithoutItsIndexIsAnError(t *testing.T) {
	content, name := buildTable(), filepath.Join(t.TempDir(), "table")
	for _, broken := range [][]byte{nil, content[:3], content[:len(content)/2], make([]byte, len(content))} {
		must(t, os.WriteFile(name, broken, 0o600))
		if blocks, err := FindDamage(name); err == nil || len(blocks) > 0 {
			t.Errorf("%d bytes: %d blocks, %v", len(broken), len(blocks), err)
		}
	}
}
