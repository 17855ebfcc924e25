package command

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file implements KEYS for scripts. A script cannot list keys while it runs: a scan waits for the
// locks of transactions, and the script holds latches or locks itself. Also, only the client's node knows
// which keys the client may see. So KEYS takes two runs, as an undeclared key does:
//
//  1. The script calls KEYS job:*, and gets no keys. The request fails with an error that names the
//     pattern, and its writes are dropped.
//  2. The client's node lists the keys that match, and adds this listing to the request: see [Unlisted]
//     and [AppendListing].
//  3. The script runs again. KEYS returns the listing, corrected by what the request has read and written.

const (
	// maxUnlisted limits the patterns that one run reports, and maxUnlistedBytes their size. Later runs
	// report the others.
	maxUnlisted      = 4096
	maxUnlistedBytes = 1 << 20
	// maxPatternBytes is enough for the longest key with a backslash before each byte.
	maxPatternBytes = 4 * api.MaxKeyBytes
)

var errSlowPattern = api.Errorf(api.CodeTooLarge,
	"pattern: KEYS would take too long to match it with the keys that the request has used: use a shorter pattern")

// listingName identifies the listing for one pattern in the database with a key space.
type listingName struct {
	space   byte
	pattern string
}

// AppendListing adds the keys of a database that match a pattern to a [message.Request.Listings].
func AppendListing(listings []byte, database int, pattern []byte, keys [][]byte) []byte {
	listings = append(listings, SpaceOf(database))
	listings = message.AppendBytes(listings, pattern)
	return appendList(listings, keys)
}

// listing returns the keys that the client's node has listed for a pattern in the selected database.
func (tx *Tx) listing(pattern []byte) (keys args, listed bool) {
	if tx.scripts.listings == nil {
		tx.scripts.listings = map[listingName]args{}
		d := message.NewDecoder(tx.request.Listings)
		for d.More() {
			name := listingName{space: d.Byte(), pattern: string(d.Bytes())}
			tx.scripts.listings[name] = readList(&d)
		}
	}
	keys, listed = tx.scripts.listings[listingName{space: tx.space, pattern: string(pattern)}]
	return keys, listed
}

// listKeys implements KEYS pattern. The keys are sorted, so that each run sees them in the same order.
func (s *Script) listKeys(a args) (reply, error) {
	if len(a) != 2 {
		return failed(wrongArityText), nil
	}
	pattern := a[1]
	if len(pattern) > maxPatternBytes {
		return failed(fmt.Sprintf("ERR the pattern of KEYS has %d bytes, at most %d are allowed", len(pattern), maxPatternBytes)), nil
	}
	usedBytes := s.outer.keys.nameBytes() + s.inner.keys.nameBytes()
	if int64(len(pattern))*usedBytes > s.Limits().MatchSteps {
		return s.rejected(errSlowPattern)
	}
	listed, ok := s.outer.listing(pattern)
	if !ok {
		s.noteUnlisted(string(pattern))
	}

	// The Tx of a group is left out, because it has the keys of other clients.
	exists := map[string]bool{}
	s.outer.noteMatches(pattern, exists)
	s.inner.noteMatches(pattern, exists)

	keys := make([]reply, 0, len(listed)+len(exists))
	for _, key := range listed {
		if _, isUsed := exists[string(key)]; !isUsed {
			keys = append(keys, message.Value(key))
		}
	}
	for key, found := range exists {
		if found {
			keys = append(keys, message.Value(key))
		}
	}
	slices.SortFunc(keys, func(a, b reply) int { return bytes.Compare(a.Bytes, b.Bytes) })
	return message.List(keys...), nil
}

func (s *Script) noteUnlisted(pattern string) {
	if s.unlisted[pattern] || len(s.unlisted) == maxUnlisted || s.unlistedBytes >= maxUnlistedBytes {
		return
	}
	if s.unlisted == nil {
		s.unlisted = map[string]bool{}
	}
	s.unlisted[pattern] = true
	s.unlistedBytes += len(pattern)
}

// nameBytes returns the total length of the keys.
func (k *usedKeys) nameBytes() int64 {
	total := int64(len(k.first.key))
	for key := range k.others {
		total += int64(len(key))
	}
	return total
}

// noteMatches records for each key of the selected database that tx has read or written, and that matches
// a pattern, whether it exists now.
func (tx *Tx) noteMatches(pattern []byte, exists map[string]bool) {
	note := func(e *entry) {
		if e.known && e.key[0] == tx.space && MatchGlob(pattern, e.key[1:]) {
			exists[string(e.key[1:])] = e.Found
		}
	}
	note(&tx.keys.first)
	for _, e := range tx.keys.others {
		note(e)
	}
}

// errUnlisted returns the error of a run that has called KEYS with patterns for which the request has no
// listing. Its detail "patterns" has the database and these patterns, in base64.
func (s *Script) errUnlisted() error {
	var patterns args
	for _, pattern := range slices.Sorted(maps.Keys(s.unlisted)) {
		patterns = append(patterns, []byte(pattern))
	}
	database, _, _ := SplitKey([]byte{s.outer.space, 0})
	b := appendList(binary.AppendUvarint(nil, uint64(database)), patterns)
	return ErrUndeclaredKeys.With("patterns", base64.StdEncoding.EncodeToString(b))
}

// Unlisted returns the sorted patterns for which a script needs listings, if its request has failed with
// err for that reason. Otherwise it returns none.
func Unlisted(err error) (database int, patterns [][]byte) {
	d := undeclaredDetail(err, "patterns")
	database = int(d.Unsigned())
	patterns = readList(&d)
	if d.End() != nil {
		return 0, nil
	}
	return database, patterns
}

func appendList(b []byte, items args) []byte {
	b = binary.AppendUvarint(b, uint64(len(items)))
	for _, item := range items {
		b = message.AppendBytes(b, item)
	}
	return b
}

func readList(d *message.Decoder) args {
	items := make(args, d.Count())
	for i := range items {
		items[i] = d.Bytes()
	}
	return items
}
