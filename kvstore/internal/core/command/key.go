package command

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// The first byte of a key in the log and the storage is its space. Each database has one. The
// others below 16 are for the store's own data: these, and those of packages txn and pagekey.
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

// NameOf returns the name that decides the partition and the latch of a key, or of a page of its
// collection. It returns nil for the store's own keys.
func NameOf(stored []byte) []byte {
	if pagekey.Is(stored) {
		stored, _, _ = pagekey.Split(stored)
	}
	_, name, _ := SplitKey(stored)
	return name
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
		for _, word := range args[:min(2, len(args))] {
			b = message.AppendBytes(b, word)
		}
	}
	return crc32.ChecksumIEEE(b)
}

var errReusedID = refuse("id: this request ID was used for a batch with other operations or keys, and this one was not executed: use a new seq")

// repliesFormat begins the remembered answer to other commands than operations, which is not JSON.
//
//	repliesFormat (1) | number of the request (8) | fingerprint (4) | the answer, as package message encodes it
const repliesFormat = 1

func (p *Plan) repliesHeader() []byte {
	header := binary.BigEndian.AppendUint64([]byte{repliesFormat}, p.ID.Seq)
	return binary.BigEndian.AppendUint32(header, p.fingerprint())
}

// Serial is a command for a client of request IDs that begins a request only when it knows the outcome
// of the last one. A partition then remembers only the client's last answer, and refuses earlier requests.
const Serial = "id.serial"

// memoryKey returns the key of the remembered answer.
func (p *Plan) memoryKey() []byte {
	if p.serial {
		return RememberedKey(api.RequestID{Client: p.ID.Client})
	}
	return RememberedKey(*p.ID)
}

// supersedes reports whether a remembered answer is that to an earlier request of a [Serial] client.
func (p *Plan) supersedes(memory []byte) bool {
	number, ok := bytes.CutPrefix(memory, []byte{repliesFormat})
	return p.serial && ok && len(number) >= 8 && binary.BigEndian.Uint64(number) < p.ID.Seq
}

func (o *Outcome) memory(p *Plan) []byte {
	if !p.Operations {
		answer := o.answer()
		return message.AppendAnswer(p.repliesHeader(), answer.Replies, answer.Err)
	}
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
	if !p.Operations || bytes.HasPrefix(item.Data, []byte{repliesFormat}) {
		return recallReplies(p, item.Data)
	}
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

// recallReplies decodes an answer in the [repliesFormat].
func recallReplies(p *Plan, data []byte) (Outcome, error) {
	answer, same := bytes.CutPrefix(data, p.repliesHeader())
	if !same {
		return Outcome{Refused: errReusedID}, nil
	}
	replies, err := message.DecodeAnswer(answer)
	if refused, ok := errors.AsType[*api.Error](err); ok {
		return Outcome{Refused: refused}, nil
	}
	if err != nil {
		return Outcome{}, fmt.Errorf("recall the answer to an earlier request: %w", err)
	}
	if len(replies) != len(p.Commands) {
		return Outcome{Refused: errReusedID}, nil
	}
	return Outcome{Replies: replies}, nil
}

var lockPrefix = []byte(api.LockKey(""))

// LockName is the inverse of [api.LockKey]. It returns false for other keys.
func LockName(key []byte) (name []byte, ok bool) { return bytes.CutPrefix(key, lockPrefix) }

// AllowLock returns an error unless the rights cover the name of a lock, or its key. Rights to the
// name give no other access to the key.
func AllowLock(rights Rights, role api.Role, name string) error {
	err := rights.CheckKey(role, []byte(name))
	if err != nil && rights.CheckKey(role, []byte(api.LockKey(name))) == nil {
		return nil
	}
	return err
}
