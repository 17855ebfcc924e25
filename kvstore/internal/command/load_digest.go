package command

import (
	"encoding/json"
	"errors"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
)

// One call of [digestOf] reads at most about this many elements or bytes, so that it delays other
// requests only briefly. The client asks again for the rest.
const (
	maxDigestElements = 4096
	maxDigestBytes    = 256 << 10
)

// digestOf returns a checksum of a part of the key's collection. With it, an import finds out whether
// the key already has the same elements as its source, without reading them. argument is an
// [api.DigestQuery] in JSON, and the result an [api.Digest] in JSON.
func digestOf(key LoadKey, argument []byte) ([]byte, error) {
	var query api.DigestQuery
	if err := json.Unmarshal(argument, &query); err != nil {
		return nil, arg.Refuse("queries: %v", err)
	}
	if query.From < 0 || query.From > query.Length {
		return nil, arg.Refuse("from: %d is out of range: use 0, or the field next of the last answer", query.From)
	}
	result, head := key.Describe()
	answer := api.Digest{Head: result}
	kind, _ := valuetype.Parse(result.Type)
	if !kind.IsCollection() || result.Type != query.Type || head == nil {
		return json.Marshal(answer)
	}
	c, err := collection.Open(kind, head, key)
	if err != nil {
		return nil, err
	}
	answer.Fits = c.Len() == query.Length
	if answer.Fits {
		answer.Sum, answer.Next, err = sumFrom(c, query.From)
	}
	if errors.Is(err, collection.ErrDamaged) {
		// The answer has Fits false, as for a collection of another length. So an import concludes
		// that the damaged collection differs from the one that it wants to write, and can replace
		// it.
		return json.Marshal(api.Digest{Head: result})
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(answer)
}

// sumFrom returns the checksum of the elements from a position on, as many as one call may read.
// next is the position at which to continue, or 0 at the end of the collection.
func sumFrom(c *collection.Collection, from int) (sum uint64, next int, err error) {
	digest := collection.Digest{Type: c.Type(), Length: from}
	size := 0
	for element := range c.ElementsFrom(from) {
		if digest.Length-from == maxDigestElements || size >= maxDigestBytes {
			return digest.Sum, digest.Length, nil
		}
		if err := digest.Add(element); err != nil {
			return 0, 0, err
		}
		size += collection.ElementBytes(element)
	}
	if err := c.Err(); err != nil {
		return 0, 0, err
	}
	err = digest.End(c.StateText())
	return digest.Sum, 0, err
}
