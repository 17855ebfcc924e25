package follower

import (
	"encoding/hex"
	"hash/crc32"
	"reflect"
	"slices"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/ledger"
)

var sample = Request{
	Op: OpStore, Partition: 3, Member: topology.Member{Node: "n", Store: "s", Incarnation: 4},
	Sequence: appdata.Version{Epoch: 1, Counter: 2}, Clean: true,
	Items: []appdata.Item{{Key: "\xff", Value: []byte{0}, Version: appdata.Version{Epoch: 1, Counter: 1}}},
}

// The order of the fields is a part of the protocol.
func TestARequestKeepsItsFormatAndArrivesWholeOrNotAtAll(t *testing.T) {
	encoded, err := encode(sample)
	const want = "9b010393a16ea17304920102c3c29194a1ffc40100920101c2c0c0c000"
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

// Older releases ignore the fields that were appended since, and do not send them.
func TestARequestIsCompatibleWithProtocol5(t *testing.T) {
	type request5 struct {
		Op                  Op
		Partition           int
		Member              topology.Member
		Sequence            appdata.Version
		Clean, Verification bool
		Items               []appdata.Item
		Keys                []string
	}
	extended := sample
	extended.Replacing = &Replacing{Items: []Surplus{{}}, History: ledger.History{Deletions: map[uint64]appdata.Version{1: {}}}}
	extended.ReadVersion = 7
	old := convert[request5](t, extended)
	if got := convert[Request](t, old); !reflect.DeepEqual(got, sample) {
		t.Errorf("decoded %+v", got)
	}
}

func convert[To, From any](t *testing.T, message From) To {
	encoded, err := encode(message)
	if err != nil {
		t.Fatal(err)
	}
	decoded, err := decode[To](encoded)
	if err != nil {
		t.Fatal(err)
	}
	return decoded
}
