package compare

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

const (
	mostAccounts   = 10_000
	openingBalance = 1000
	// accountsAtOnce is below etcd's limit of 128 operations in a transaction.
	accountsAtOnce = 100
)

// accounts are the keys between which the callers transfer one unit at a time.
type accounts []string

// newAccounts returns 10,000 accounts, or as many as there are other keys if those are fewer.
func newAccounts(keys int) accounts {
	all := make(accounts, min(max(keys, 2), mostAccounts))
	for i := range all {
		all[i] = fmt.Sprintf("account:%08d", i)
	}
	return all
}

// pair returns two different accounts.
func (a accounts) pair() (from, to string) {
	i := rand.IntN(len(a))
	return a[i], a[(i+1+rand.IntN(len(a)-1))%len(a)]
}

// bank is a client of a store with accounts. It is safe for concurrent use.
type bank interface {
	// open gives new accounts their opening balance.
	open(ctx context.Context, keys []string) error
	balances(ctx context.Context, keys []string) ([][]byte, error)
	// swap reads two accounts, and writes both if they are unchanged. It repeats that after
	// a conflict.
	swap(ctx context.Context, from, to string) error
	Close()
}

// bank connects to the servers. The caller must close the result.
func (s *servers) bank(ctx context.Context) (bank, error) {
	if s.etcd == nil {
		c, err := s.goClient(goClient)
		return kvClient{c}, err
	}
	return s.etcdClient(ctx)
}

// inParts calls do for all accounts, a few at a time. i is the index of the first key.
func (a accounts) inParts(ctx context.Context, s *servers, do func(ctx context.Context, b bank, i int, keys []string) error) error {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	b, err := s.bank(ctx)
	if err != nil {
		return err
	}
	defer b.Close()
	return timing.InBatches(ctx, fillWriters, len(a), accountsAtOnce, func(ctx context.Context, _, first, end int) error {
		return do(ctx, b, first, a[first:end])
	})
}

// open creates all accounts.
func (a accounts) open(ctx context.Context, s *servers) error {
	return a.inParts(ctx, s, func(ctx context.Context, b bank, _ int, keys []string) error { return b.open(ctx, keys) })
}

// audit returns an error if the total has changed. No transfer may be in flight.
func (a accounts) audit(ctx context.Context, s *servers) error {
	all := make([][]byte, len(a))
	err := a.inParts(ctx, s, func(ctx context.Context, b bank, i int, keys []string) error {
		balances, err := b.balances(ctx, keys)
		copy(all[i:], balances)
		return err
	})
	if err != nil {
		return err
	}
	return checkTotal(all)
}

func checkTotal(balances [][]byte) error {
	total := 0
	for _, balance := range balances {
		n, err := strconv.Atoi(string(balance))
		if err != nil {
			return errWrongValue
		}
		total += n
	}
	if want := len(balances) * openingBalance; total != want {
		return fmt.Errorf("the total of the accounts is %d instead of %d", total, want)
	}
	return nil
}

// moved returns two balances after a transfer from the first to the second.
func moved(from, to []byte) (less, more []byte, err error) {
	a, errFrom := strconv.ParseInt(string(from), 10, 64)
	b, errTo := strconv.ParseInt(string(to), 10, 64)
	if errFrom != nil || errTo != nil {
		return nil, nil, errWrongValue
	}
	return strconv.AppendInt(nil, a-1, 10), strconv.AppendInt(nil, b+1, 10), nil
}

func (c kvClient) open(ctx context.Context, keys []string) error {
	for _, key := range keys {
		if _, err := c.Set(ctx, key, []byte(strconv.Itoa(openingBalance))); err != nil {
			return err
		}
	}
	return nil
}

func (c kvClient) balances(ctx context.Context, keys []string) (balances [][]byte, err error) {
	results, err := c.MGet(ctx, keys...)
	for _, r := range results {
		balances = append(balances, r.Value)
	}
	return balances, err
}

// increment transfers with one request.
func (c kvClient) increment(ctx context.Context, from, to string) error {
	_, err := c.Batch(ctx,
		api.Command{Op: api.OpIncrement, Key: []byte(from), Delta: -1},
		api.Command{Op: api.OpIncrement, Key: []byte(to), Delta: 1})
	return err
}

func (c kvClient) swap(ctx context.Context, from, to string) error {
	for {
		read, err := c.MGet(ctx, from, to)
		if err != nil {
			return err
		}
		less, more, err := moved(read[0].Value, read[1].Value)
		if err != nil {
			return err
		}
		_, err = c.Batch(ctx,
			api.Command{Op: api.OpSet, Key: []byte(from), Value: less, If: api.IfVersion, Version: read[0].Version},
			api.Command{Op: api.OpSet, Key: []byte(to), Value: more, If: api.IfVersion, Version: read[1].Version})
		if !errors.Is(err, api.ErrConditionFailed) {
			return err
		}
	}
}

func (c etcdClient) open(ctx context.Context, keys []string) error {
	entries := make([]localcluster.EtcdEntry, len(keys))
	for i, key := range keys {
		entries[i] = localcluster.EtcdEntry{Key: key, Value: []byte(strconv.Itoa(openingBalance))}
	}
	created, err := c.Swap(ctx, entries)
	if err == nil && !created {
		err = errors.New("an account exists already")
	}
	return err
}

func (c etcdClient) balances(ctx context.Context, keys []string) (balances [][]byte, err error) {
	entries, err := c.Read(ctx, keys...)
	for _, e := range entries {
		balances = append(balances, e.Value)
	}
	return balances, err
}

func (c etcdClient) swap(ctx context.Context, from, to string) error {
	pair, err := c.Read(ctx, from, to)
	for done := false; err == nil && !done; {
		if pair[0].Value, pair[1].Value, err = moved(pair[0].Value, pair[1].Value); err == nil {
			done, err = c.Swap(ctx, pair)
		}
	}
	return err
}

// transferCaller returns a caller that transfers between random accounts.
func transferCaller(ctx context.Context, a accounts, transfer func(ctx context.Context, from, to string) error) caller {
	return func() (int, error) {
		from, to := a.pair()
		return 1, transfer(ctx, from, to)
	}
}

// multiCaller returns a caller that transfers with MULTI.
func multiCaller(a accounts, connOf func(key string) *conn) caller {
	return func() (int, error) {
		from, to := a.pair()
		c := connOf(from)
		c.queue("MULTI")
		c.queue("DECR", from)
		c.queue("INCR", to)
		c.queue("EXEC")
		return 1, c.exec(2)
	}
}
