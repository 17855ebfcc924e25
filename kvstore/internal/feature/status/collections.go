package status

import (
	"context"
	"slices"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

const (
	// maxDamagedBytes limits the damaged collections in one answer. Each takes its key and damagedOverhead.
	maxDamagedBytes = 256 << 10
	damagedOverhead = 100
)

// verifyCollections adds the damaged collections of a partition that this node leads.
func (s *Service) verifyCollections(ctx context.Context, partition uint32, v *api.Verification) error {
	r := s.core.Replicas.Replica(int(partition))
	if r == nil {
		return engine.ErrNotServing
	}
	size := 0
	for found, err := range r.DamagedCollections(ctx) {
		if err != nil {
			return err
		}
		v.OK = false
		v.DamagedCount++
		size += len(found.Key) + damagedOverhead
		if size > maxDamagedBytes {
			continue
		}
		database, key, _ := command.SplitKey(found.Key)
		damaged := api.DamagedCollection{Database: database, Type: found.Type.String(), Length: found.Length, Readable: found.Readable}
		damaged.Key, damaged.KeyBase64 = api.Text(key)
		v.Damaged = append(v.Damaged, damaged)
	}
	v.CollectionsChecked = true
	return nil
}

// readableBy returns the collections whose names a user may see.
func readableBy(rights rest.Permissions, all []api.DamagedCollection) []api.DamagedCollection {
	return slices.DeleteFunc(all, func(d api.DamagedCollection) bool {
		return rights.CheckPrefix(api.RoleReadOnly, d.Database, d.Name()) != nil
	})
}
