package lostwrites

import (
	"context"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/quarantine"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// pageBytes is how much of a file a page covers, apart from its last record.
const pageBytes = 512 << 10

// pageRequest selects a page. Cursor is an offset in the file of the replica.
type pageRequest struct {
	ID      string `json:"id"`
	Cursor  int64  `json:"cursor"`
	Changed bool   `json:"changed"`
}

// pageReader converts records of a quarantine file into the keys of clients.
type pageReader struct {
	dir     *quarantine.Dir
	replica quarantine.Replica
	request pageRequest
	// clock is the cluster clock, in milliseconds.
	clock uint64
	// lastWrites has the keys of the file's log entries. Any other value of such a key is outdated.
	lastWrites map[string]effectID
	page       api.QuarantinePage
}

// effectID identifies an effect by its log entry, and its index in that entry.
type effectID struct {
	lsn   uint64
	index int
}

func (s *Service) pageLocal(_ context.Context, request pageRequest) (api.QuarantinePage, error) {
	dir := s.core.Engine.Quarantine()
	replica, err := dir.Get(request.ID)
	if err != nil {
		return api.QuarantinePage{}, errNotFound(request.ID)
	}
	if replica.Problem != "" {
		return api.QuarantinePage{}, api.Errorf(api.CodeUnavailable, "the replica is not ready for export: %s", replica.Problem)
	}
	r := pageReader{dir: dir, replica: replica, request: request, clock: s.core.Replicas.Clock().Now(), lastWrites: map[string]effectID{}}
	err = r.findLastWrites()
	if err == nil {
		err = r.fillPage()
	}
	if err != nil {
		return api.QuarantinePage{}, api.Errorf(api.CodeConflict, "%s cannot read the replica: %v", s.core.ID, err)
	}
	return r.page, nil
}

// findLastWrites reads the log entries at the start of the file. They are only those that were in flight.
func (r *pageReader) findLastWrites() error {
	for record, err := range r.dir.Records(r.replica, 0) {
		if err != nil || record.Kind == quarantine.Chunk {
			return err
		}
		entry, err := effect.Decode(record.Data)
		if err != nil {
			return err
		}
		for i, e := range entry.Effects {
			r.lastWrites[string(e.Key)] = effectID{record.Position.LSN, i}
		}
	}
	return nil
}

func (r *pageReader) fillPage() error {
	for record, err := range r.dir.Records(r.replica, r.request.Cursor) {
		switch record.Kind {
		case quarantine.Entry:
			err = r.addEntry(record)
		case quarantine.Chunk:
			err = r.addChunk(record)
		case quarantine.Gap:
			r.page.Incomplete = true
		}
		if err != nil {
			return err
		}
		if record.Next-r.request.Cursor >= pageBytes {
			r.page.Next = record.Next
			break
		}
	}
	return nil
}

func (r *pageReader) addEntry(record quarantine.Record) error {
	entry, err := effect.Decode(record.Data)
	for i, e := range entry.Effects {
		isLast := r.lastWrites[string(e.Key)] == effectID{record.Position.LSN, i}
		if isLast && e.Kind == effect.Set {
			r.add(e, record.Position)
		}
	}
	return err
}

func (r *pageReader) addChunk(record quarantine.Record) error {
	items, err := storage.DecodeChunk(record.Data)
	for _, item := range items {
		if _, outdated := r.lastWrites[string(item.Key)]; outdated {
			continue
		}
		if item.Placeholder != nil {
			r.addLost(item)
			continue
		}
		set := effect.Effect{Kind: effect.Set, Type: item.Type, Key: item.Key, Value: item.Data, Expires: item.Expires}
		r.add(set, partition.Position{Epoch: item.Epoch, LSN: item.LSN})
	}
	return err
}

// addLost reports a key whose value was corrupt. The reader notices a missing page of a collection itself.
func (r *pageReader) addLost(item storage.Item) {
	database, key, isClientKey := command.SplitKey(item.Key)
	changed := r.replica.After.Before(partition.Position{Epoch: item.Epoch, LSN: item.LSN})
	if isClientKey && (changed || !r.request.Changed) {
		r.page.Items = append(r.page.Items, api.Change{Database: database, Key: key, Type: kvwire.TypeDamaged})
	}
}

// add adds the last value of a stored key, which was written at a position of the log.
func (r *pageReader) add(set effect.Effect, at partition.Position) {
	switch set.Key[0] {
	case txn.IntentSpace:
		r.addIntent(set.Key, at)
	case txn.PieceSpace:
		r.addStaged(set, at)
	case txn.DecisionSpace:
		r.addDecision(set.Value)
	}
	for write := range feature.ClientWrites(effect.Entry{Effects: []effect.Effect{set}}) {
		// A changed collection needs its unchanged pages too.
		selected := !r.request.Changed || write.IsPage || r.replica.After.Before(at)
		if change := write.StoredChange(at, r.clock); selected && !change.Deleted {
			r.page.Items = append(r.page.Items, change)
		}
	}
}
