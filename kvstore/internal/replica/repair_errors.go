package replica

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// This file describes corruption to clients and operators. Its errors use the names of keys, not their stored form.

// LossAdvice implements [repair.InPlace].
func (engineStorage) LossAdvice(partition uint32) string { return lossAdvice(partition) }

func lossAdvice(partition uint32) string {
	return fmt.Sprintf("to continue without what no replica can repair, run kvctl partition verify partition-%d --accept-data-loss", partition)
}

// withLossAdvice adds the way forward to an error, if it is due to corruption that a repair has left.
func (r *Replica) withLossAdvice(err error) error {
	if !errors.Is(err, storage.ErrCorrupt) || !r.node.storage.Unrepairable(r.ID()) {
		return err
	}
	return fmt.Errorf("%w; start the nodes that are down, or, %s", withClientKeys(err), lossAdvice(r.ID()))
}

// withClientKeys rewords an error about corrupt values, so that it has the keys as clients know them.
func withClientKeys(err error) error {
	if item, ok := errors.AsType[*storage.ItemError](err); ok {
		return fmt.Errorf("%w: cannot read the value of %s", storage.ErrCorrupt, describeKey(item.Key))
	}
	lost, ok := errors.AsType[*storage.LostValuesError](err)
	if !ok {
		return err
	}
	var names []string
	for _, key := range lost.FirstKeys {
		names = append(names, describeKey([]byte(key)))
	}
	list := strings.Join(slices.Compact(names), ", ")
	if lost.Count > len(lost.FirstKeys) {
		list += " and more: kvctl export lists all"
	}
	return fmt.Errorf("%w: no reachable replica can read the value of %s", storage.ErrCorrupt, list)
}

func describeKey(stored []byte) string {
	if pagekey.Is(stored) {
		stored, _, _ = pagekey.Split(stored)
	}
	database, name, ofClient := command.SplitKey(stored)
	switch {
	case isTransactionRecord(stored):
		return "a transaction record"
	case !ofClient:
		return "an internal record"
	case database == 0:
		return fmt.Sprintf("key %.100q", name)
	default:
		return fmt.Sprintf("key %.100q in database %d", name, database)
	}
}
