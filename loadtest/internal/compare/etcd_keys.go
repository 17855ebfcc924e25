package compare

import (
	"context"

	"golang.org/x/sync/errgroup"

	etcdclient "github.com/skshohagmiah/clusterkit/internal/measure/etcd"
)

// etcdClient returns a client of the leader, because the other members would forward each write.
func (s *servers) etcdClient(ctx context.Context) (*etcdclient.Client, error) {
	leader, err := s.etcd.Leader(ctx)
	return etcdclient.New(leader), err
}

// etcdCaller returns a caller of puts or of linearizable gets.
func etcdCaller(ctx context.Context, c *etcdclient.Client, cmd command, keys *keySpace) caller {
	if cmd == set {
		values := keys.newValueBuffer()
		return func() (int, error) {
			key := keys.random()
			return 1, c.Put(ctx, key, values.of(key))
		}
	}
	return func() (int, error) {
		key := keys.random()
		value, err := c.Get(ctx, key)
		if err != nil {
			return 1, err
		}
		return 1, checkValue(keys, key, value)
	}
}

// fillEtcd creates every key, with several in each transaction.
func fillEtcd(ctx context.Context, s *servers, keys *keySpace) error {
	c, err := s.etcdClient(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	batchSize := min(keysAtOnce, 1+fillBytesAtOnce/keys.valueBytes)
	writers, writing := errgroup.WithContext(ctx)
	writers.SetLimit(fillWriters)
	for first := 0; first < keys.count(); first += batchSize {
		writers.Go(func() error {
			entries := make([]etcdclient.Entry, min(batchSize, keys.count()-first))
			for i := range entries {
				key := keys.at(first + i)
				entries[i] = etcdclient.Entry{Key: key, Value: keys.newValueBuffer().of(key)}
			}
			_, err := c.Swap(writing, entries)
			return err
		})
	}
	return writers.Wait()
}
