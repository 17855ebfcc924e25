package scripting

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/keyspace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// This file lists the keys for a script that calls KEYS. It does so between two attempts, when the request
// holds no locks: see listing.go of package command.

// Keyspace lists keys. [keyspace.Keyspace] implements it.
type Keyspace interface {
	Each(ctx context.Context, v keyspace.View, pattern []byte, f func(page []api.ScanItem) error) error
}

// maxSharedKeys limits a listing that serves several patterns. Each of its keys is compared with all of them.
const maxSharedKeys = 4096

var (
	errNoKeyspace = command.ScriptError(command.Unsupported + "scripts on this server have no 'keys'")
	errManyListed = api.Errorf(api.CodeTooLarge, "KEYS in the script matches more than %d keys or %d bytes of names, so it has written nothing: use narrower patterns",
		limits.MaxItems, limits.Large.Arguments)
)

// list adds the listings for some sorted patterns to the request.
func (a *attempts) list(database int, patterns [][]byte) error {
	if a.store.Keyspace == nil {
		return errNoKeyspace
	}
	a.caller.Task.Leave()
	defer a.caller.Task.Return()
	ctx, cancel := context.WithDeadline(a.caller.Context, a.time.latest)
	defer cancel()

	l := lister{
		keyspace: a.store.Keyspace,
		view:     keyspace.View{Database: database, Timeout: a.time.left(true)}, // it may wait for a large request
		listings: slices.Clip(a.request.Listings),
		keysLeft: limits.MaxItems - a.listed,
	}
	if rights := a.caller.Rights; rights != nil {
		if err := cmp.Or(rights.Check(api.RoleReadOnly), rights.CheckDatabase(database)); err != nil {
			return err
		}
		l.rights = rights
		if user, ok := rights.(interface{ Prefixes() []string }); ok {
			l.view.Prefixes = user.Prefixes()
		}
	}
	if err := l.addAll(ctx, patterns); err != nil {
		return err
	}
	a.request.Listings = l.listings
	a.listed = limits.MaxItems - l.keysLeft
	a.time.renew()
	return nil
}

// lister makes the listings of one database for one client.
type lister struct {
	keyspace Keyspace
	view     keyspace.View
	// rights are nil if the client may see all keys.
	rights command.Rights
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
	if command.Outgrown(err) {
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
		isOther := func(key []byte) bool { return !keyspace.Match(pattern, key) }
		if err := l.add(pattern, slices.DeleteFunc(slices.Clone(shared), isOther)); err != nil {
			return err
		}
	}
	return nil
}

func (l *lister) add(pattern []byte, keys [][]byte) error {
	l.listings = command.AppendListing(l.listings, l.view.Database, pattern, keys)
	l.keysLeft -= len(keys)
	if l.keysLeft < 0 || len(l.listings) > limits.Large.Arguments {
		return errManyListed
	}
	return nil
}

// read returns the keys that match a pattern, or [errManyListed] if there are more than limit.
func (l *lister) read(ctx context.Context, pattern []byte, limit int) (keys [][]byte, err error) {
	bytes := len(l.listings)
	err = l.keyspace.Each(ctx, l.view, pattern, func(page []api.ScanItem) error {
		for _, item := range page {
			if l.rights == nil || l.rights.CheckKey(api.RoleReadOnly, item.Key) == nil {
				keys = append(keys, item.Key)
				bytes += len(item.Key)
			}
		}
		if len(keys) > limit || bytes > limits.Large.Arguments {
			return errManyListed
		}
		return nil
	})
	return keys, err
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
