package message

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

var example = api.ScanAnswer{Partition: 3, Cursor: "c", Snapshot: "s", Items: []api.ScanItem{
	{Key: []byte("k"), Value: []byte("v"), Version: "1.2", TTL: 5, Database: 6},
	{Key: []byte("l"), Type: "list", Piece: &api.Piece{Generation: 7, Number: 8, Data: []byte("p")}},
}}

const exampleFields = "\x03\x01c\x01s\x02" + "\x01\x01k\x031.2\x05\x06\x00\x01v" + "\x02\x01l\x00\x00\x00\x04list\x07\x08\x01p"

func framed(fields string) []byte {
	b := []byte("\x00SP1" + fields)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func TestTheLayoutNeverChanges(t *testing.T) {
	if got, want := EncodeScanPage(example), framed(exampleFields); !bytes.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func drawItem(t *rapid.T) api.ScanItem {
	data := rapid.SliceOfN(rapid.Byte(), 1, 200)
	item := api.ScanItem{
		Key:      rapid.OneOf(data, rapid.Just([]byte{})).Draw(t, "key"),
		Version:  rapid.String().Draw(t, "version"),
		TTL:      rapid.Int64().Draw(t, "ttl"),
		Database: rapid.IntRange(0, api.Databases-1).Draw(t, "database"),
		Type:     rapid.SampledFrom([]string{"", "hash", kvwire.TypeDamaged}).Draw(t, "type"),
	}
	if rapid.Bool().Draw(t, "has piece") {
		item.Piece = &api.Piece{Generation: rapid.Uint64().Draw(t, "generation"), Number: 1, Data: data.Draw(t, "piece")}
	} else if item.Type == "" {
		item.Value = rapid.OneOf(data, rapid.SampledFrom([][]byte{nil, {}})).Draw(t, "value")
	}
	return item
}

func TestBinaryAndJSONGiveTheSamePage(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		page := example
		page.Partition = rapid.IntRange(-1, 1<<14).Draw(t, "partition")
		page.Items = rapid.SliceOf(rapid.Custom(drawItem)).Draw(t, "items")
		text, _ := api.Marshal(page)
		want, err := DecodeScanPage(text)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := DecodeScanPage(EncodeScanPage(page)); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %#v, %v, want %#v", got, err, want)
		}
	})
}

func TestCorruptPagesAreRejected(t *testing.T) {
	for i := range EncodeScanPage(example) {
		body := EncodeScanPage(example)
		if _, err := DecodeScanPage(body[:i]); err == nil {
			t.Errorf("the first %d bytes were accepted", i)
		}
		body[i] ^= 1
		if _, err := DecodeScanPage(body); err == nil {
			t.Errorf("a change of byte %d was accepted", i)
		}
	}
}

func FuzzScanpageDecode(f *testing.F) {
	f.Add(exampleFields)
	f.Add("\x00\x00\x00\xff\xff\xff\xff\x7f")
	f.Fuzz(func(t *testing.T, fields string) {
		page, err := DecodeScanPage(framed(fields))
		if err != nil {
			return
		}
		if again, err := DecodeScanPage(EncodeScanPage(page)); err != nil || !reflect.DeepEqual(again, page) {
			t.Errorf("%+v became %+v, %v", page, again, err)
		}
	})
}
