package sim

import (
	"bytes"
	"fmt"
	"hash/fnv"
	"strconv"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// Items maps keys to their states.
type Items map[string]command.Item

// KeyState is the state of a key after an entry.
type KeyState struct {
	Key  string
	Item command.Item
}

// Take applies the effects of an entry.
func (i Items) Take(effects []KeyState) {
	for _, e := range effects {
		if e.Item.Found {
			i[e.Key] = e.Item
		} else {
			delete(i, e.Key)
		}
	}
}

// Digest returns a checksum of the items that does not depend on their order.
func (i Items) Digest() (sum uint64) {
	for key, item := range i {
		h := fnv.New64a()
		_, _ = h.Write([]byte(key + "\x00" + command.Version(item.Version) + "\x00" + strconv.FormatUint(item.Expires, 10) + "\x00"))
		_, _ = h.Write(item.Data)
		sum += h.Sum64()
	}
	return sum
}

// Differs describes a difference between the items and the expected ones, or
// returns "" if there is none.
func (i Items) Differs(from Items) string {
	for k, want := range from {
		have := i[k]
		if have.Found != want.Found || have.Expires != want.Expires || have.Version != want.Version || !bytes.Equal(have.Data, want.Data) {
			return fmt.Sprintf("%q: %+v, and committed was %+v", k, have, want)
		}
	}
	if len(i) != len(from) {
		return fmt.Sprintf("%d keys, and committed are %d", len(i), len(from))
	}
	return ""
}
