package compare

import (
	"context"

	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// etcdClient is a client of etcd as a [keyClient] and as a [bank]. Its gets are linearizable.
type etcdClient struct{ *localcluster.EtcdClient }

// etcdClient returns a client of the leader, because the other members would forward each write.
func (s *servers) etcdClient(ctx context.Context) (etcdClient, error) {
	leader, err := s.etcd.Leader(ctx)
	return etcdClient{localcluster.NewEtcdClient(leader)}, err
}

func (c etcdClient) set(ctx context.Context, key string, value []byte) error {
	return c.Put(ctx, key, value)
}

func (c etcdClient) checkGet(ctx context.Context, keys *keySpace, key string) error {
	value, err := c.Get(ctx, key)
	if err != nil {
		return err
	}
	return checkValue(keys, key, value)
}

// fillEtcd creates every key, with several in each transaction.
func fillEtcd(ctx context.Context, s *servers, keys *keySpace) error {
	c, err := s.etcdClient(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	batchSize := min(keysAtOnce, 1+fillBytesAtOnce/keys.valueBytes)
	return timing.InBatches(ctx, fillWriters, keys.count(), batchSize, func(ctx context.Context, _, first, end int) error {
		var entries []localcluster.EtcdEntry
		for i := first; i < end; i++ {
			key := keys.at(i)
			entries = append(entries, localcluster.EtcdEntry{Key: key, Value: keys.newValueBuffer().of(key)})
		}
		_, err := c.Swap(ctx, entries)
		return err
	})
}
