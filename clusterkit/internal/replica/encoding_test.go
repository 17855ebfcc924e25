package replica

import (
	"encoding/hex"
	"hash/crc32"
	"reflect"
	"slices"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/appdata"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

var sample = Request{
	Op: OpStore, Partition: 3, Member: topology.Member{Node: "n", Store: "s", Incarnation: 4},
	Sequence: appdata.Version{Epoch: 1, Counter: 2}, Clean: true,
	Items: []appdata.Item{{Key: "\xff", Value: []byte{0}, Version: appdata.Version{Epoch: 1, Counter: 1}}},
}

// The order of the fields is a part of the protocol.
func TestARequestKeepsItsFormatAndArrivesWholeOrNotAtAll(t *testing.T) {
	encoded, err := encode(sample)
	const want = "98010393a16ea17304920102c3c29194a1ffc40100920101c2c0"
	if got := hex.EncodeToString(encoded[:len(encoded)-crc32.Size]); err != nil || got != want {
		t.Fatalf("encoded as %s, %v", got, err)
	}
	if got, err := decode[Request](encoded); err != nil || !reflect.DeepEqual(got, sample) {
		t.Fatalf("decoded %+v, %v", got, err)
	}
	for i := range encoded {
		corrupt := slices.Clone(encoded)
		corrupt[i] ^= 1
		for _, body := range [][]byte{corrupt, encoded[:i]} {
			if _, err := decode[Request](body); err == nil {
				t.Errorf("%x is accepted", body)
			}
		}
	}
}
