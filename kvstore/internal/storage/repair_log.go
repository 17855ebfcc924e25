package storage

import (
	"bytes"
	"context"
	"errors"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// maxReplays limits how often a repair reads the WAL, whose oldest entries may be trimmed meanwhile.
const maxReplays = 3

// restoreLogged restores the keys whose last write is still in the replica's own WAL. That write is
// committed, so it needs no other proof. The WAL may have its last intact copy.
func (k *keyRepair) restoreLogged(ctx context.Context) (restored bool, err error) {
	for range maxReplays {
		corrections, err := k.compareWithLog(ctx)
		if err == nil {
			err = k.apply(ctx, corrections.sorted())
			return k.deficit == (Sum{}), err
		}
		if ctx.Err() != nil {
			break
		}
		k.store.opts.Logger.Warn("cannot restore keys from the WAL", "partition", k.generation.Partition, "error", err)
	}
	return false, ctx.Err()
}

// compareWithLog compares the snapshot with the WAL. After an error, the corrections may be outdated.
func (k *keyRepair) compareWithLog(ctx context.Context) (correctionsByKey, error) {
	corrections := correctionsByKey{}
	err := k.ReplayLog(k.checkpoint.LSN, func(w Write) error {
		c, err := k.correctionFor(w)
		if err != nil {
			return err
		}
		if c.gain == (Sum{}) {
			delete(corrections, string(w.Effect.Key))
		} else {
			corrections[string(c.key)] = c
		}
		if len(corrections) > maxCorrections {
			return errTooDifferent
		}
		return ctx.Err()
	})
	return corrections, err
}

// correctionFor returns what the snapshot needs if w is the last write of its key. The gain is zero if
// the snapshot has this write or a later one.
func (k *keyRepair) correctionFor(w Write) (correction, error) {
	key := bytes.Clone(w.Effect.Key)
	c := correction{key: key}
	if w.Effect.Kind == effect.Set {
		item := Item{Key: key, Value: Value{Data: w.Effect.Value, Epoch: w.Epoch, LSN: w.LSN, Expires: w.Effect.Expires, Type: w.Effect.Type}}
		item.Placeholder = &layout.Placeholder{Size: len(item.Data), CRC: item.CRC(k.generation.Partition)}
		item.Data = nil
		c = k.insertion(item)
	}

	stored, err := k.snapshot.stored(k.generation, key)
	if errors.Is(err, ErrNotFound) {
		return c, nil
	}
	if err != nil {
		return correction{}, err
	}
	local := idOf(&k.hasher, key, stored)
	if w.LSN < local.LSN && local.LSN <= k.checkpoint.LSN {
		return correction{}, nil
	}
	c.gain.remove(local.Hash)
	return c, nil
}
