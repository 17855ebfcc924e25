package command

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// The first byte of a key in the log and the storage separates the data of
// clients from the remembered answers.
const (
	userSpace       = 0
	rememberedSpace = 1
)

// UserKey returns the key under which the log and the storage hold a client's
// key.
func UserKey(key []byte) []byte { return AppendUserKey(make([]byte, 0, 1+len(key)), key) }

// AppendUserKey appends the result of [UserKey] to dst.
func AppendUserKey(dst, key []byte) []byte { return append(append(dst, userSpace), key...) }

// ClientKey is the inverse of [UserKey]. It returns false if the key does not
// belong to a client.
func ClientKey(key []byte) ([]byte, bool) {
	if len(key) < 2 || key[0] != userSpace {
		return nil, false
	}
	return key[1:], true
}

func rememberedKey(id api.RequestID) []byte {
	key := append([]byte{rememberedSpace}, id.Client...)
	return binary.BigEndian.AppendUint64(key, id.Seq)
}

// memory is the stored form of an answer that is remembered for repetitions.
type memory struct {
	Results []storedResult `json:"results,omitempty"`
	Written []int          `json:"written,omitempty"`
	Refused *api.Error     `json:"refused,omitempty"`
}

// storedResult is an api.Result without its JSON methods. Its value is always
// encoded in base64, so the size of the entry does not depend on the kind of
// value.
type storedResult api.Result

func (o *Outcome) memory() []byte {
	m := memory{Written: o.written, Refused: o.Refused}
	for _, r := range o.Results {
		m.Results = append(m.Results, storedResult(r))
	}
	b, err := json.Marshal(m)
	if err != nil {
		panic(fmt.Sprintf("command: results cannot be encoded: %v", err)) // cannot happen: results are plain data
	}
	return b
}

// recall decodes the remembered outcome in item. Its versions are those of the
// entry that executed the batch.
func recall(item Item) (Outcome, error) {
	var m memory
	if err := json.Unmarshal(item.Data, &m); err != nil {
		return Outcome{}, fmt.Errorf("recall the answer to an earlier request: %w", err)
	}
	for _, i := range m.Written {
		if i < 0 || i >= len(m.Results) {
			return Outcome{}, fmt.Errorf("recall the answer to an earlier request: result %d is missing", i)
		}
	}
	o := Outcome{Refused: m.Refused, written: m.Written}
	for _, r := range m.Results {
		o.Results = append(o.Results, api.Result(r))
	}
	o.Written(item.Version)
	o.written = nil
	return o, nil
}

// Keys returns the keys that [Evaluate] may look up.
func Keys(b api.Batch) [][]byte {
	var keys [][]byte
	if b.ID != nil && !onlyReads(b.Commands) {
		keys = append(keys, rememberedKey(*b.ID))
	}
	for i := range b.Commands {
		if c := &b.Commands[i]; !blind(c) {
			keys = append(keys, UserKey(c.Key))
		}
	}
	return keys
}

// UsesValue reports whether [Evaluate] may need the value of one of the [Keys], and not only
// its version and expiry.
func UsesValue(b api.Batch, key []byte) bool {
	name, ok := ClientKey(key)
	return !ok || slices.ContainsFunc(b.Commands, func(c api.Command) bool {
		return (c.Report || c.Op != api.OpSet && c.Op != api.OpDelete) && bytes.Equal(c.Key, name)
	})
}
