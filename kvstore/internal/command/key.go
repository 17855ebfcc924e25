package command

import (
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// The log and the storage hold each key with one more byte in front, its key space. The result is the
// stored key. Each database has a space. Spaces 1 to 15 are for the store's own data: the three here,
// and those of packages txn and pagekey.
const (
	userSpace        = 0  // database 0
	idempotencySpace = 1  // the idempotency records of requests with an ID: see [IdempotencyKey]
	callerSpace      = 2  // the responses to calls of objects' methods, kept for retries: see [Call]
	holderSpace      = 9  // the holder records of locks: see [OnHolder]
	databaseSpaces   = 16 // database n, other than 0, has the space 16 + n
)

// SpacesEnd is greater than the first byte of the stored keys of all databases. A scan of clients'
// keys can end there.
const SpacesEnd = databaseSpaces + api.Databases

// SpaceOf returns the key space of a database: the byte with which all its stored keys begin.
func SpaceOf(database int) byte {
	if database == 0 {
		return userSpace
	}
	return byte(databaseSpaces + database)
}

// StoredKey returns the key under which the log and the storage hold a key of a database. That is the
// client's key with one byte in front, its key space. For example, "a" is stored as the bytes 0 and
// 'a' in database 0, and as 17 and 'a' in database 1.
func StoredKey(database int, key []byte) []byte {
	return append(append(make([]byte, 0, 1+len(key)), SpaceOf(database)), key...)
}

// SplitKey is the inverse of [StoredKey]. It returns false for the store's own keys, which are in no
// database.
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

// NameOf returns the key as the client has named it, without its database. The name alone decides
// which partition has the key, and which latch guards it. For a page or a marker of a collection,
// NameOf returns the name of that collection. It returns nil for the store's other keys.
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

var errEmptyKey = reject("key: must not be empty")

// CheckKey returns an error if a key is empty or too long.
func CheckKey(key []byte) error {
	switch {
	case len(key) == 0:
		return errEmptyKey
	case len(key) > api.MaxKeyBytes:
		return api.Errorf(api.CodeTooLarge, "key: %d bytes, at most %d are allowed", len(key), api.MaxKeyBytes)
	default:
		return nil
	}
}
