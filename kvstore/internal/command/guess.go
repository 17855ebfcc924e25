package command

import (
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

// This file lets one run of a script find all its undeclared keys. Such a key usually appears absent, and
// a script like this one then fails at the first, so each run would find only one:
//
//	for _, id in ipairs(redis.call("LRANGE", KEYS[1], 0, -1)) do
//		total = total + redis.call("HGET", "job:" .. id, "size")
//	end
//
// So in the later evaluations of a [Group], the script gets a guess: the state of the key, read without
// a lock. A guess may be stale, so an evaluation that has seen one never commits. It only tells the group
// which keys to lock.

// Guesses reads keys that a [Group] has not locked. It never waits for the locks of other transactions,
// because the group holds locks itself.
type Guesses interface {
	// Guess returns a key with one [State], which is as deep as wanted, or nil if it cannot be read now.
	Guess(stored []byte, depth Depth) *Remote
}

// errBadGuess ends a script that has read a guessed collection while that has changed. The keys that the
// script has found until then are still useful, and the collection is one of them.
var errBadGuess = errors.New("a collection has changed while a script read it without a lock")

// guess makes an undeclared key readable for the script, and reports whether it could. It cannot in the
// first evaluations, or if the client may not read the key.
func (s *Script) guess(stored []byte, want Want) bool {
	group := s.outer.outer
	if !s.outer.request.Extends || group.transaction.guesses == nil {
		return false
	}
	name := stored[1:]
	if permissions := s.outer.request.permissions; permissions != nil && permissions.CheckKey(api.RoleReadOnly, name) != nil {
		return false
	}
	depth := Metadata
	if want.Value {
		depth = Whole
	}
	if fetched := group.state(group.storedEntry(stored)); fetched != nil && fetched.Depth >= depth {
		return true
	}

	guessed := group.transaction.guesses.Guess(slices.Clone(stored), depth)
	if guessed == nil {
		return false
	}
	guessed.Pages = guessedPages{guessed.Pages}
	if earlier := group.transaction.remote[string(name)]; earlier != nil { // it may have the key in other databases
		guessed.States = append(guessed.States, earlier.States...)
	}
	group.transaction.remote[string(name)] = guessed
	group.transaction.guessed = true
	return true
}

// guessedPages are the pages of a guessed collection. Any failure to read one is [errBadGuess], unless
// the request has exceeded a limit.
type guessedPages struct{ pages RemotePages }

func (g guessedPages) Page(partition uint32, head *State, id collection.PageID, hint *collection.Hint) ([]byte, error) {
	data, err := g.pages.Page(partition, head, id, hint)
	if err != nil && !Outgrown(err) {
		return nil, errBadGuess
	}
	return data, err
}
