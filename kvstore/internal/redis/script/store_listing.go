package script

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/keyspace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file lists the keys for a script that calls KEYS. It does so between two attempts, when the request
// holds no locks: see call_keys.go.

// Keyspace lists keys. [keyspace.Keyspace] implements it.
type Keyspace interface {
	Each(ctx context.Context, v keyspace.View, pattern []byte, f func(page []api.ScanItem) error) error
}

// maxSharedKeys limits a listing that serves several patterns. Each of its keys is compared with all of them.
const maxSharedKeys = 4096

var errNoKeyspace = command.ScriptError(command.Unsupported + "scripts on this server have no 'keys'")

// list adds the listings for some sorted patterns to the request. They count as its arguments. If they exceed
// the small limits or the node's quota, list drops them, waits for admission as a large request, and
// starts again.
func (a *attempts) list(database int, patterns [][]byte) error {
	if a.store.Keyspace == nil {
		return errNoKeyspace
	}
	a.caller.Task.Leave()
	defer a.caller.Task.Return()

	if !a.request.Large {
		err := a.listWithin(&limits.Small, a.caller.Memory, database, patterns)
		if !command.Outgrown(err) {
			return err
		}
		a.request.Large = true
	}
	if a.caller.BeforeLarge != nil {
		if err := a.caller.BeforeLarge(); err != nil {
			return err
		}
	}
	return a.listWithin(a.store.Limits, nil, database, patterns)
}

// listWithin makes one attempt of [attempts.list]. It adds the new listings to claim, which may be nil.
func (a *attempts) listWithin(limit *limits.Request, claim *admission.Claim, database int, patterns [][]byte) error {
	ctx, cancel := context.WithDeadline(a.caller.Context, a.time.latest)
	defer cancel()

	l := lister{
		keyspace: a.store.Keyspace,
		view:     keyspace.View{Database: database, Timeout: a.time.left(true)}, // it may wait for a large request
		limits:   limit,
		claim:    claim,
		listings: slices.Clip(a.request.Listings),
		keysLeft: limit.Items - a.listed,
	}
	if rights := a.caller.Permissions; rights != nil {
		if err := cmp.Or(rights.Check(api.RoleReadOnly), rights.CheckDatabase(database)); err != nil {
			return err
		}
		l.rights = rights
		if user, ok := rights.(interface{ Prefixes() []string }); ok {
			l.view.Prefixes = user.Prefixes()
		}
	}
	claimed := claim.Bytes()
	if err := l.addAll(ctx, patterns); err != nil {
		claim.Set(claimed)
		return err
	}
	a.request.Listings = l.listings
	a.listed = limit.Items - l.keysLeft
	a.time.renew()
	return nil
}

// lister makes the listings of one database for one client.
type lister struct {
	keyspace Keyspace
	view     keyspace.View
	// rights are nil if the client may see all keys.
	rights command.Permissions
	limits *limits.Request
	// claim counts the listings, and the keys that are being read. It is nil in a large request.
	claim *admission.Claim
	// listings is the result, and keysLeft the number of keys for which it has room.
	listings []byte
	keysLeft int
}

// addAll adds the listings for some sorted patterns. A listing asks every partition, and a script may need
// one for each of a hundred dead workers. So patterns share a listing of their common prefix, unless that
// has many keys.
func (l *lister) addAll(ctx context.Context, patterns [][]byte) error {
	if len(patterns) == 1 {
		keys, err := l.read(ctx, patterns[0], l.keysLeft)
		if err != nil {
			return err
		}
		return l.add(patterns[0], keys)
	}

	shared, err := l.read(ctx, covering(patterns), maxSharedKeys)
	if command.Outgrown(err) && !command.IsOverQuota(err) {
		half := len(patterns) / 2
		if err := l.addAll(ctx, patterns[:half]); err != nil {
			return err
		}
		return l.addAll(ctx, patterns[half:])
	}
	if err != nil {
		return err
	}
	for _, pattern := range patterns {
		isOther := func(key []byte) bool { return !datatype.MatchGlob(pattern, key) }
		if err := l.add(pattern, slices.DeleteFunc(slices.Clone(shared), isOther)); err != nil {
			return err
		}
	}
	return nil
}

func (l *lister) add(pattern []byte, keys [][]byte) error {
	before := len(l.listings)
	l.listings = appendListing(l.listings, l.view.Database, pattern, keys)
	l.keysLeft -= len(keys)
	if !l.claim.TryAdd(len(l.listings) - before + len(keys)*keyspace.KeyOverhead) {
		return command.ErrOverQuota
	}
	return l.checkSize(l.keysLeft, len(l.listings))
}

// read returns the keys that match a pattern, or an error if there are more than limit.
func (l *lister) read(ctx context.Context, pattern []byte, limit int) (keys [][]byte, err error) {
	claimed := l.claim.Bytes()
	defer l.claim.Set(claimed)
	bytes := 0
	reserveNextPage := func() error {
		if !l.claim.TrySet(claimed + bytes + len(keys)*keyspace.KeyOverhead + keyspace.PageMemory) {
			return command.ErrOverQuota
		}
		return nil
	}
	if err := reserveNextPage(); err != nil {
		return nil, err
	}
	err = l.keyspace.Each(ctx, l.view, pattern, func(page []api.ScanItem) error {
		for _, item := range page {
			if l.rights == nil || l.rights.CheckKey(api.RoleReadOnly, item.Key) == nil {
				keys = append(keys, item.Key)
				bytes += len(item.Key)
			}
		}
		if err := l.checkSize(limit-len(keys), len(l.listings)+bytes); err != nil {
			return err
		}
		return reserveNextPage()
	})
	return keys, err
}

// checkSize returns an error if keysLeft is negative, or listings of some bytes exceed the limits.
func (l *lister) checkSize(keysLeft, bytes int) error {
	if keysLeft >= 0 && bytes <= l.limits.Arguments {
		return nil
	}
	e := api.Errorf(api.CodeTooLarge, "KEYS in the script matches more than %d keys or %d bytes of names, so it has written nothing: use narrower patterns",
		l.limits.Items, l.limits.Arguments)
	if keysLeft < 0 {
		return e
	}
	return message.ExplainLimit(l.limits, e, bytes, limits.Large.Arguments)
}

// covering returns a pattern that matches all keys which any of the patterns matches.
func covering(patterns [][]byte) (pattern []byte) {
	prefix := keyspace.LiteralPrefix(patterns[0])
	for _, other := range patterns[1:] {
		literal := keyspace.LiteralPrefix(other)
		for !strings.HasPrefix(literal, prefix) {
			prefix = prefix[:len(prefix)-1]
		}
	}
	for _, c := range []byte(prefix) {
		pattern = append(pattern, '\\', c)
	}
	return append(pattern, '*')
}
