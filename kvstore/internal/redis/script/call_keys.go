package script

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file implements KEYS for scripts. A script cannot list keys while it runs: a scan waits for the
// locks of transactions, and the script holds latches or locks itself. Also, only the client's node knows
// which keys the client may see. So KEYS takes two runs, as an undeclared key does:
//
//  1. The script calls KEYS job:*, and gets no keys. The request fails with an error that names the
//     pattern, and its writes are dropped.
//  2. The client's node lists the keys that match, and adds this listing to the request: see [unlistedIn]
//     and [appendListing].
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

// appendListing adds the keys of a database that match a pattern to a [message.Request.Listings].
func appendListing(listings []byte, database int, pattern []byte, keys [][]byte) []byte {
	listings = append(listings, command.SpaceOf(database))
	listings = message.AppendBytes(listings, pattern)
	return message.AppendList(listings, keys)
}

// listing returns the keys that the client's node has listed for a pattern in the script's database.
func (j *job) listing(pattern []byte) (keys message.Args, listed bool) {
	if j.shared.listings == nil {
		j.shared.listings = map[listingName]message.Args{}
		d := message.NewDecoder(j.script.Request().Listings)
		for d.More() {
			name := listingName{space: d.Byte(), pattern: string(d.Bytes())}
			j.shared.listings[name] = d.List()
		}
	}
	keys, listed = j.shared.listings[listingName{space: command.SpaceOf(j.script.Database()), pattern: string(pattern)}]
	return keys, listed
}

// listKeys implements KEYS pattern. The keys are sorted, so that each run sees them in the same order.
func (j *job) listKeys(a message.Args) (message.Reply, error) {
	if len(a) != 2 {
		return failure(wrongArityText), nil
	}
	pattern := a[1]
	if len(pattern) > maxPatternBytes {
		return failure(fmt.Sprintf("ERR the pattern of KEYS has %d bytes, at most %d are allowed", len(pattern), maxPatternBytes)), nil
	}
	exists, err := matchUsedKeys(j.script, pattern)
	if err != nil {
		return j.script.Rejected(err)
	}
	listed, ok := j.listing(pattern)
	if !ok {
		j.unlisted.add(string(pattern))
		j.script.Lacks = j.errUnlisted
	}

	keys := make([]message.Reply, 0, len(listed)+len(exists))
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
	slices.SortFunc(keys, func(a, b message.Reply) int { return bytes.Compare(a.Bytes, b.Bytes) })
	return message.List(keys...), nil
}

// matchUsedKeys returns the keys that a script's request has read or written, and that match a pattern. It
// maps each to whether it exists now.
func matchUsedKeys(s *command.Script, pattern []byte) (map[string]bool, error) {
	var steps int64
	for key := range s.UsedKeys() {
		steps += int64(len(pattern)) * int64(len(key))
	}
	if steps > s.Limits().MatchSteps {
		return nil, errSlowPattern
	}
	exists := map[string]bool{}
	for key, found := range s.UsedKeys() {
		if datatype.MatchGlob(pattern, key) {
			exists[string(key)] = found
		}
	}
	return exists, nil
}

// unlisted has the patterns of KEYS for which the request has no listing, and their size.
type unlisted struct {
	patterns map[string]bool
	bytes    int
}

func (u *unlisted) add(pattern string) {
	if u.patterns[pattern] || len(u.patterns) == maxUnlisted || u.bytes >= maxUnlistedBytes {
		return
	}
	if u.patterns == nil {
		u.patterns = map[string]bool{}
	}
	u.patterns[pattern] = true
	u.bytes += len(pattern)
}

// errUnlisted returns the error of a run that has called KEYS with patterns for which the request has no
// listing. Its detail "patterns" has the database and these patterns, in base64.
func (j *job) errUnlisted() error {
	var patterns message.Args
	for _, pattern := range slices.Sorted(maps.Keys(j.unlisted.patterns)) {
		patterns = append(patterns, []byte(pattern))
	}
	b := message.AppendList(binary.AppendUvarint(nil, uint64(j.script.Database())), patterns)
	return command.ErrUndeclaredKeys.With("patterns", base64.StdEncoding.EncodeToString(b))
}

// unlistedIn returns the sorted patterns for which a script needs listings, if its request has failed with
// err for that reason. Otherwise it returns none.
func unlistedIn(err error) (database int, patterns [][]byte) {
	d := command.RetryDetail(err, "patterns")
	database = int(d.Unsigned())
	patterns = d.List()
	if d.End() != nil {
		return 0, nil
	}
	return database, patterns
}
