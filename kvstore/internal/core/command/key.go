package command

import (
	"github.com/skshohagmiah/clusterkit/kvstore/api"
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

var errEmptyKey = refuse("key: must not be empty")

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
