package guard

import (
	"bytes"
	"hash/crc32"
	"slices"

	"github.com/dgraph-io/badger/v4/pb"
	"github.com/dgraph-io/badger/v4/y"
	"google.golang.org/protobuf/proto"
)

// correct returns the original block if only one byte of it is wrong, and otherwise nil.
//
// A CRC is linear. The difference between the stored and the actual checksum therefore depends only
// on the flipped bits, and on their distance from the end. correct tries all of them.
func correct(block []byte, keys blockKeys) []byte {
	body, encoded := cutItems(block, 1)
	var stored pb.Checksum
	if proto.Unmarshal(encoded, &stored) != nil {
		return nil
	}
	table := y.CastagnoliCrcTable
	difference := crc32.Checksum(body, table) ^ uint32(stored.GetSum())
	for flipped := 1; flipped < len(table); flipped++ {
		effect := table[flipped]
		for i := range slices.Backward(body) {
			if effect == difference {
				corrected := bytes.Clone(block)
				corrected[i] ^= byte(flipped)
				if bytes.Equal(rebuild(corrected, keys), corrected) {
					return corrected
				}
			}
			effect = table[byte(effect)] ^ effect>>8
		}
	}
	return nil
}
