package replica

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/repair"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// repairRequest asks another node for the items in Wanted. If there are none, it asks for the keys
// that are not below From, after the entry at LSN. The response is a [storage.KeyPage] in both cases.
// Both are encoded with gob, so the names of their fields are part of the protocol.
type repairRequest struct {
	Partition uint32
	Wanted    []storage.ItemID
	From      []byte
	LSN       uint64
}

// remoteSource is another node as a [storage.Source].
type remoteSource struct {
	*repair.Source
	partition uint32
}

func (s remoteSource) Items(ctx context.Context, wanted []storage.ItemID) ([]storage.Item, error) {
	page, err := s.call(ctx, repairRequest{Partition: s.partition, Wanted: wanted})
	return page.Items, err
}

func (s remoteSource) Keys(ctx context.Context, from []byte, lsn uint64) (storage.KeyPage, error) {
	request := repairRequest{Partition: s.partition, From: from}
	if s.InSync() {
		request.LSN = lsn
	}
	return s.call(ctx, request)
}

func (s remoteSource) call(ctx context.Context, request repairRequest) (page storage.KeyPage, err error) {
	var encoded bytes.Buffer
	if err := gob.NewEncoder(&encoded).Encode(request); err != nil {
		return page, err
	}
	response, err := s.Read(ctx, encoded.Bytes())
	if err != nil {
		return page, err
	}
	err = gob.NewDecoder(bytes.NewReader(response)).Decode(&page)
	return page, err
}

// ServeRepair implements [repair.InPlace].
func (s engineStorage) ServeRepair(ctx context.Context, encoded []byte, progress func()) ([]byte, error) {
	var request repairRequest
	if err := gob.NewDecoder(bytes.NewReader(encoded)).Decode(&request); err != nil {
		return nil, err
	}
	page, err := s.readForRepair(ctx, request, progress)
	if err != nil {
		return nil, err
	}
	var response bytes.Buffer
	err = gob.NewEncoder(&response).Encode(page)
	return response.Bytes(), err
}

func (s engineStorage) readForRepair(ctx context.Context, request repairRequest, progress func()) (page storage.KeyPage, err error) {
	r := s.node.Replica(int(request.Partition))
	if r != nil && len(request.From) == 0 {
		_ = r.awaitStored(ctx, request.LSN, progress) // older data are still useful
	}
	if len(request.Wanted) == 0 {
		return s.ListKeys(ctx, request.Partition, request.From, progress)
	}
	page.Items, err = s.IntactItems(request.Partition, request.Wanted)
	if err == nil && len(page.Items) == 0 && r != nil {
		page.Items, err = logSource{r}.Items(ctx, request.Wanted)
	}
	return page, err
}

// logSource is the WAL of a replica as a [storage.Source]. It has the values of recent writes.
type logSource struct{ replica *Replica }

func (logSource) InSync() bool { return false }

func (logSource) Keys(context.Context, []byte, uint64) (storage.KeyPage, error) {
	return storage.KeyPage{}, errors.ErrUnsupported
}

func (s logSource) Items(ctx context.Context, wanted []storage.ItemID) (items []storage.Item, err error) {
	size := 0
	for _, id := range wanted {
		item, ok := s.find(id)
		if !ok || !id.Matches(s.replica.ID(), item) {
			continue
		}
		items = append(items, item)
		size += len(item.Key) + len(item.Data)
		if size >= storage.RepairResponseBytes {
			break
		}
	}
	return items, ctx.Err()
}

// replay calls f with the writes of all retained entries, through the one at an LSN.
func (s logSource) replay(through uint64, f func(storage.Write) error) error {
	if s.replica.Head().LSN < through {
		return errors.New("the log ends before the stored data")
	}
	for entries, err := range s.replica.Retained() {
		if err != nil {
			return err
		}
		for _, entry := range entries {
			if entry.LSN > through {
				return nil
			}
			if err := eachWrite(entry, f); err != nil {
				return err
			}
		}
	}
	return nil
}

func eachWrite(entry partition.Entry, f func(storage.Write) error) error {
	decoded, err := effect.Decode(entry.Data)
	if err != nil {
		return err
	}
	for _, e := range decoded.Effects {
		version := e.VersionIn(entry.Position())
		if err := f(storage.Write{Effect: e, Epoch: version.Epoch, LSN: version.LSN}); err != nil {
			return err
		}
	}
	return nil
}

// commitDistance is how many bytes of entries may lie between the intent of a transaction, whose
// position is the version of its writes, and the entry with those writes.
const commitDistance = 1 << 20

// find returns the first write of the key from the entry of its version on.
func (s logSource) find(id storage.ItemID) (item storage.Item, ok bool) {
	for _, maxBytes := range []int{1, commitDistance} {
		for _, entry := range s.replica.EntriesFrom(id.LSN, maxBytes) {
			if item, ok := writtenBy(entry, id.Key); ok {
				return item, true
			}
		}
	}
	return item, false
}

// writtenBy returns the item that an entry leaves under a key.
func writtenBy(entry partition.Entry, key []byte) (item storage.Item, ok bool) {
	decoder := effect.NewDecoder()
	defer decoder.Close()
	decoded, err := decoder.Decode(entry.Data)
	if err != nil {
		return item, false
	}
	for _, e := range slices.Backward(decoded.Effects) {
		if bytes.Equal(e.Key, key) {
			version := e.VersionIn(entry.Position())
			value := storage.Value{Data: bytes.Clone(e.Value), Epoch: version.Epoch, LSN: version.LSN, Expires: e.Expires, Type: e.Type}
			return storage.Item{Key: key, Value: value}, e.Kind == effect.Set
		}
	}
	return item, false
}
