package command

import (
	"fmt"

	"github.com/skshohagmiah/clusterkit/internal/collection"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// The requests of a [Group] may have keys in other partitions than the one that evaluates them. The
// primaries of these keys run a [Fetch] for what [Group.Wants], and the commands then read each key
// from its [Remote].

// Depth is how much of a key a request may read.
type Depth uint8

// The depths. Their numbers are sent to other nodes.
const (
	// Blind is for a key that is only written.
	Blind Depth = iota
	// Head is everything but the value.
	Head
	// Whole includes the value.
	Whole
)

// State is what a request wants to know of a key, and the result of fetching that.
type State struct {
	// Key is encoded for the log.
	Key   []byte
	Depth Depth
	// Writers is the number of members of a [Group] that may write the key, or report the version of
	// such a write. With more than one, the key needs a lock and [Group.SpareVersions].
	Writers int
	// Skipped is set if the value was not fetched, because the request has too many bytes already.
	Skipped bool
	Item
	// Absence is the result of [Source.Absence] if the key is absent.
	Absence string
}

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

// Wants returns the keys of the members, each once, with the depth to which they may read them.
func (g *Group) Wants() []State {
	w := wants{
		states:     make([]State, 0, len(g.Keys)),
		lastWriter: make([]*Request, 0, len(g.Keys)),
		index:      make(map[string]int, len(g.Keys)),
	}
	for _, member := range g.Members {
		w.add(member, g.Writes && (member.Writes || member.Operations))
	}
	return w.states
}

// wants collects the result of [Group.Wants]. lastWriter has an item for each state.
type wants struct {
	states     []State
	lastWriter []*Request
	index      map[string]int
}

func (w *wants) add(r *Request, isWriter bool) {
	for key, depth := range r.storedKeys {
		i, known := w.index[string(key)]
		if !known {
			i = len(w.states)
			w.index[string(key)] = i
			w.states = append(w.states, State{Key: key})
			w.lastWriter = append(w.lastWriter, nil)
		}
		w.states[i].Depth = max(w.states[i].Depth, depth)
		if isWriter && w.lastWriter[i] != r {
			w.lastWriter[i] = r
			w.states[i].Writers++
		}
	}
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
	case s.Depth == Blind, s.Depth == Head && withValue:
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

// isSmallHead reports whether an item is a collection whose head is no larger than most that have pages.
func isSmallHead(item Item) bool {
	return item.Type.IsCollection() && len(item.Data)+item.Unread <= 2<<10
}

// absence returns the word for an absent key.
func (tx *Tx) absence(e *entry) string {
	if s := tx.state(e); s != nil {
		return s.Absence
	}
	return tx.source.Absence(e.key)
}

// version gives a result the version that the request writes to a key, now or when it is known.
func (tx *Tx) version(r *api.Result, key []byte) {
	if tx.group != nil {
		tx.group.describe(r, key)
	} else if remote := tx.remote[string(key)]; remote != nil {
		r.Version = Version(remote.Version)
	} else {
		tx.unversioned = append(tx.unversioned, r)
	}
}
