package command

import (
	"fmt"

	"github.com/skshohagmiah/clusterkit/internal/collection"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
)

// The requests of a [Group] may have keys in other partitions than the one that evaluates them. The
// primaries of these keys run a [Fetch] for what [Group.Wants], and the commands then read each key
// from its [Remote].

// Remote is a key of another partition.
type Remote struct {
	Partition uint32
	// Version is the version that a write gives to the key.
	Version partition.Position
	// DayOffset is the [Time.DayOffset] of the key's primary, or nil if that has not told it.
	DayOffset *int64
	// States has one state for each key space in which the request uses the name.
	States []*State
	// Pages fills in a fetch of pages. It is nil if they are in the partition that evaluates the request.
	Pages RemotePages
}

// RemotePages reads the pages of collections in other partitions, while a request is evaluated.
type RemotePages interface {
	// Page returns the data of a page that belongs to a fetched head, or nil if it is absent.
	Page(partition uint32, head *State, id collection.PageID, hint *collection.Hint) ([]byte, error)
}

// state returns the fetched state of a key, or nil if the key is in this partition.
func (tx *Tx) state(e *entry) *State {
	remote := tx.remoteOf(e)
	if remote == nil {
		return nil
	}
	for _, s := range remote.States {
		if s.Key[0] == e.key[0] {
			return s
		}
	}
	return &State{}
}

func (tx *Tx) remoteOf(e *entry) *Remote {
	if tx.remote == nil {
		return nil
	}
	_, name, _ := SplitKey(e.key)
	return tx.remote[string(name)]
}

// load returns the state that a key had before the request.
func (tx *Tx) load(e *entry, withValue bool) (Item, error) {
	s := tx.state(e)
	switch {
	case s == nil:
		return tx.loadLocal(e, withValue)
	case s.Depth == Blind, s.Depth == Metadata && withValue:
		return Item{}, fmt.Errorf("the command reads more of %q than was fetched", e.key[1:])
	case s.Skipped && withValue:
		tx.refusal = errLoaded()
		return Item{}, nil
	default:
		return s.Item, nil
	}
}

// loadLocal is load for a key of this partition. It reads a small head in any case, because
// [Tx.markAbandoned] needs its generation.
func (tx *Tx) loadLocal(e *entry, withValue bool) (Item, error) {
	item, err := tx.source.Item(e.key, Want{Value: withValue, Latest: tx.latest})
	if err == nil && item.Unread > 0 && isSmallHead(item) && tx.outer == nil {
		return tx.source.Item(e.key, Want{Value: true, Latest: tx.latest})
	}
	return item, err
}

// absence returns the word for an absent key.
func (tx *Tx) absence(e *entry) string {
	if s := tx.state(e); s != nil {
		return s.Absence
	}
	return tx.source.Absence(e.key)
}
