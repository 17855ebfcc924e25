package command

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// The first byte of a key in the log and the storage is its space. Each database has one. The
// others below 16 are for the store's own data.
const (
	userSpace       = 0 // database 0
	rememberedSpace = 1
	callerSpace     = 2
	databaseSpaces  = 16 // plus the number, for the other databases
)

// SpacesEnd is above the spaces of all databases.
const SpacesEnd = databaseSpaces + api.Databases

// SpaceOf returns the space of a database.
func SpaceOf(database int) byte {
	if database == 0 {
		return userSpace
	}
	return byte(databaseSpaces + database)
}

// StoredKey returns the key under which the log and the storage hold a key of a database.
func StoredKey(database int, key []byte) []byte {
	return append(append(make([]byte, 0, 1+len(key)), SpaceOf(database)), key...)
}

// SplitKey is the inverse of [StoredKey]. It returns false if the key is in no database.
func SplitKey(stored []byte) (database int, key []byte, ok bool) {
	switch {
	case len(stored) < 2:
	case stored[0] == userSpace:
		return 0, stored[1:], true
	case databaseSpaces < stored[0] && stored[0] < SpacesEnd:
		return int(stored[0] - databaseSpaces), stored[1:], true
	}
	return 0, nil, false
}

// UserKey is [StoredKey] for database 0.
func UserKey(key []byte) []byte { return StoredKey(0, key) }

// ClientKey is the inverse of [UserKey]. It returns false for the keys of other databases too, so it
// suits locks and objects, which are only in database 0.
func ClientKey(stored []byte) ([]byte, bool) {
	if database, key, ok := SplitKey(stored); ok && database == 0 {
		return key, true
	}
	return nil, false
}

// RememberedKey returns the key of the remembered answer to a request.
func RememberedKey(id api.RequestID) []byte {
	key := append([]byte{rememberedSpace}, id.Client...)
	return binary.BigEndian.AppendUint64(key, id.Seq)
}

// memory is the stored form of an answer that is remembered for repetitions.
type memory struct {
	Results []storedResult `json:"results,omitempty"`
	Written []int          `json:"written,omitempty"`
	Refused *api.Error     `json:"refused,omitempty"`
	// Of is the fingerprint of the request. Release 1001d72 neither writes nor reads it.
	Of uint32 `json:"of,omitempty"`
}

// storedResult is an api.Result without its JSON methods. Its value is always
// encoded in base64, so the size of the entry does not depend on the kind of
// value.
type storedResult api.Result

// fingerprint covers the operations and keys. Values, times and conditions may differ in a repetition.
func (p *Plan) fingerprint() uint32 {
	b := []byte{byte(p.Database)}
	for _, args := range p.Commands {
		b = message.AppendBytes(message.AppendBytes(b, args[0]), args[1])
	}
	return crc32.ChecksumIEEE(b)
}

var errReusedID = refuse("id: this request ID was used for a batch with other operations or keys, and this one was not executed: use a new seq")

func (o *Outcome) memory(p *Plan) []byte {
	m := memory{Refused: o.Refused, Of: p.fingerprint()}
	for i, reply := range o.Replies {
		m.Results = append(m.Results, storedResult(*reply.Result))
		if len(m.Written) < len(o.unversioned) && o.unversioned[len(m.Written)] == reply.Result {
			m.Written = append(m.Written, i)
		}
	}
	b, err := json.Marshal(m)
	if err != nil {
		panic(fmt.Sprintf("command: results cannot be encoded: %v", err)) // cannot happen: results are plain data
	}
	return b
}

// recall decodes the remembered outcome in item. Its versions are those of the
// entry that executed the batch.
func recall(p *Plan, item Item) (Outcome, error) {
	var m memory
	if err := json.Unmarshal(item.Data, &m); err != nil {
		return Outcome{}, fmt.Errorf("recall the answer to an earlier request: %w", err)
	}
	if m.Of != 0 && m.Of != p.fingerprint() || m.Refused == nil && len(m.Results) != len(p.Commands) {
		return Outcome{Refused: errReusedID}, nil
	}
	for _, i := range m.Written {
		if i < 0 || i >= len(m.Results) {
			return Outcome{}, fmt.Errorf("recall the answer to an earlier request: result %d is missing", i)
		}
		m.Results[i].Version = Version(item.Version)
	}
	o := Outcome{Refused: m.Refused}
	for i := range m.Results {
		o.Replies = append(o.Replies, message.Reply{Kind: message.Result, Result: (*api.Result)(&m.Results[i])})
	}
	return o, nil
}
