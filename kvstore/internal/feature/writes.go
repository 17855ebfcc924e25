package feature

import (
	"iter"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// Write is an effect on the key of a client, or on a page of the collection at that key.
type Write struct {
	Effect effect.Effect
	// Database and Key name the key as the client does.
	Database int
	Key      []byte
	// IsPage is set if the effect is on Page, and not on the key itself.
	IsPage bool
	Page   collection.PageID
}

// ClientWrites returns the writes of a log entry, which share its memory. It skips the store's own
// keys, such as the intents of transactions.
func ClientWrites(entry effect.Entry) iter.Seq[Write] {
	return func(yield func(Write) bool) {
		for _, e := range entry.Effects {
			stored := e.Key
			head, page, isPage := pagekey.Split(stored)
			if isPage && stored[0] == pagekey.PageSpace {
				stored = head
			}
			database, key, ok := command.SplitKey(stored)
			if !ok {
				continue
			}
			if !yield(Write{Effect: e, Database: database, Key: key, IsPage: isPage, Page: page}) {
				return
			}
		}
	}
}

// Change describes the write to a client, given the position of its entry. The caller adds the value
// and the TTL, because backups and watches report collections and expired values differently.
func (w Write) Change(at partition.Position) api.Change {
	return api.Change{
		Database: w.Database,
		Key:      w.Key,
		Deleted:  w.Effect.Kind == effect.Delete,
		Version:  command.Version(w.Effect.VersionIn(at)),
	}
}

// StoredChange is [Write.Change] with the value as it is stored: a collection comes as an [api.Piece]. A
// value that has expired at this time of the cluster clock counts as deleted.
func (w Write) StoredChange(at partition.Position, clock uint64) api.Change {
	e := w.Effect
	change := w.Change(at)
	if e.Expires != 0 && e.Expires <= clock {
		change.Deleted = true
	}
	change.TTL = int64(e.Expires - min(e.Expires, clock))
	switch {
	case w.IsPage:
		change.Piece = &api.Piece{Generation: w.Page.Generation, Number: w.Page.Number, Data: e.Value}
	case change.Deleted:
	case e.Type.IsCollection():
		change.Type = e.Type.String()
		change.Piece = &api.Piece{Data: e.Value}
	default:
		change.Value = e.Value
	}
	return change
}
