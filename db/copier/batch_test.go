package copier

import (
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

var sample = batch{
	items: []appdata.Item{
		{Key: "a\x00\xff", Value: []byte("value"), Version: appdata.Version{Epoch: 1 << 40, Counter: 7}},
		{Key: "b", Value: []byte{}, Version: appdata.Version{Epoch: 2}, Deleted: true},
	},
	page: appdata.Extent{Items: 3, Bytes: 100, Last: "c"},
}

func encode(b batch) (encoded []byte) {
	for _, item := range b.items {
		encoded = appendItem(encoded, item)
	}
	return appendEnd(encoded, b.page)
}

func TestABatchArrivesWholeOrNotAtAll(t *testing.T) {
	encoded := encode(sample)
	want := sample
	want.encodedBytes = len(encoded)
	if got, err := decodeBatch(encoded); err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("decoded %+v, %v", got, err)
	}
	for i := range encoded {
		if _, err := decodeBatch(encoded[:i]); !errors.Is(err, errChecksum) {
			t.Errorf("the first %d bytes give %v", i, err)
		}
		damaged := slices.Clone(encoded)
		damaged[i] ^= 1 << (i % 8)
		if _, err := decodeBatch(damaged); !errors.Is(err, errChecksum) {
			t.Errorf("a wrong bit in byte %d gives %v", i, err)
		}
	}
}

// The input gets a valid checksum, or it would never reach the decoder.
func FuzzDecodeBatch(f *testing.F) {
	f.Add(appendItem(nil, sample.items[0]))
	f.Fuzz(func(t *testing.T, items []byte) {
		decoded, err := decodeBatch(appendEnd(items, sample.page))
		if err != nil {
			return
		}
		if again, err := decodeBatch(encode(decoded)); err != nil || !reflect.DeepEqual(again.items, decoded.items) {
			t.Errorf("%+v became %+v, %v", decoded, again, err)
		}
	})
}
