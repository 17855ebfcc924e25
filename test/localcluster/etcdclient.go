package localcluster

import (
	"context"
	"fmt"
	"iter"
	"net/http"
)

// [EtcdClient] is a client for the few gRPC calls of etcd that a comparison needs. The
// official client would add gRPC and its dependencies to every build of this module.

// EtcdClient calls one member of a cluster. It is safe for concurrent use, and all callers
// share a connection.
type EtcdClient struct {
	url       string
	transport *http.Transport
}

// NewEtcdClient returns a client of the member at host:port. It does not connect yet.
func NewEtcdClient(addr string) *EtcdClient {
	protocols := new(http.Protocols)
	protocols.SetUnencryptedHTTP2(true)
	return &EtcdClient{"http://" + addr + "/etcdserverpb.", &http.Transport{Protocols: protocols, DisableCompression: true, MaxConnsPerHost: 1}}
}

// Close closes the connection, unless a call is in flight.
func (c *EtcdClient) Close() { c.transport.CloseIdleConnections() }

// EtcdEntry is the state of a key.
type EtcdEntry struct {
	Key   string
	Value []byte
	// Revision is that of the last write, 0 for an absent key.
	Revision uint64
}

// The numbers of fields in the messages of etcd.
const (
	txnCompare, txnSuccess, txnFailure               = 1, 2, 3
	txnSucceeded, txnResponses                       = 2, 3
	compareTarget, compareKey, compareRevision       = 2, 3, 6
	opRange, opPut                                   = 1, 2
	rangeKey, rangeSerializable, rangeEntries        = 1, 7, 2
	rangeEnd, rangeLimit, rangeCountOnly, rangeCount = 2, 3, 9, 4
	watchCreate, watchEvents, eventEntry             = 1, 11, 2
	putKey, putValue                                 = 1, 2
	entryKey, entryRevision, entryValue              = 1, 3, 5
	statusHeader, statusLeader, headerMember         = 1, 4, 2
)

// lastWrite is the target of a comparison with the revision of the last write.
const lastWrite = 2

// Leads reports whether the member is the leader.
func (c *EtcdClient) Leads(ctx context.Context) (bool, error) {
	status, err := c.call(ctx, "Maintenance/Status", nil)
	leader := status.number(statusLeader)
	return leader != 0 && leader == status.first(statusHeader).number(headerMember), err
}

// Put writes a key.
func (c *EtcdClient) Put(ctx context.Context, key string, value []byte) error {
	_, err := c.call(ctx, "KV/Put", message{}.with(putKey, []byte(key)).with(putValue, value))
	return err
}

// Get reads a key linearizably. The value of an absent key is empty.
func (c *EtcdClient) Get(ctx context.Context, key string) ([]byte, error) {
	response, err := c.call(ctx, "KV/Range", message{}.with(rangeKey, []byte(key)))
	return response.first(rangeEntries).first(entryValue), err
}

// PutAll writes different keys in one transaction.
func (c *EtcdClient) PutAll(ctx context.Context, entries []EtcdEntry) error {
	var txn message
	for _, e := range entries {
		txn = txn.with(txnSuccess, put(e))
	}
	_, err := c.call(ctx, "KV/Txn", txn)
	return err
}

// Range reads the first keys with a prefix linearizably. A limit of 0 means all.
func (c *EtcdClient) Range(ctx context.Context, prefix string, limit int) ([]EtcdEntry, error) {
	response, err := c.call(ctx, "KV/Range", withPrefix(prefix).withNumber(rangeLimit, uint64(limit)))
	var entries []EtcdEntry
	for _, entry := range response.all(rangeEntries) {
		entries = append(entries, decodeEntry(entry))
	}
	return entries, err
}

// Count counts the keys with a prefix linearizably.
func (c *EtcdClient) Count(ctx context.Context, prefix string) (int, error) {
	response, err := c.call(ctx, "KV/Range", withPrefix(prefix).withNumber(rangeCountOnly, 1))
	return int(response.number(rangeCount)), err
}

// Watch returns the writes to the keys with a prefix. The first list is empty, and confirms the watch.
func (c *EtcdClient) Watch(ctx context.Context, prefix string) iter.Seq2[[]EtcdEntry, error] {
	return func(yield func([]EtcdEntry, error) bool) {
		for response, err := range c.stream(ctx, "Watch/Watch", message{}.with(watchCreate, withPrefix(prefix))) {
			var entries []EtcdEntry
			for _, event := range response.all(watchEvents) {
				entries = append(entries, decodeEntry(event.first(eventEntry)))
			}
			if !yield(entries, err) {
				return
			}
		}
	}
}

// withPrefix begins a request for a range or a watch, which number these fields alike. Keys must be text.
func withPrefix(prefix string) message {
	return message{}.with(rangeKey, []byte(prefix)).with(rangeEnd, []byte(prefix+"\xff"))
}

func decodeEntry(m message) EtcdEntry {
	return EtcdEntry{Key: string(m.first(entryKey)), Value: m.first(entryValue), Revision: m.number(entryRevision)}
}

// GetAll reads keys linearizably, in one transaction.
func (c *EtcdClient) GetAll(ctx context.Context, keys ...string) ([]EtcdEntry, error) {
	return c.read(ctx, keys, linearizableGet)
}

// Read returns the keys as this member has them, without asking the others. That is the
// cheapest read, and good enough before an [EtcdClient.Swap].
func (c *EtcdClient) Read(ctx context.Context, keys ...string) ([]EtcdEntry, error) {
	return c.read(ctx, keys, get)
}

func (c *EtcdClient) read(ctx context.Context, keys []string, operation func(key string) message) ([]EtcdEntry, error) {
	var txn message
	for _, key := range keys {
		txn = txn.with(txnSuccess, operation(key))
	}
	response, err := c.call(ctx, "KV/Txn", txn)
	if err != nil {
		return nil, err
	}
	entries := make([]EtcdEntry, len(keys))
	for i, key := range keys {
		entries[i].Key = key
	}
	return entries, update(entries, response)
}

// Swap writes the values if all keys still have their revisions. Otherwise it writes
// nothing, and stores their current state in entries.
func (c *EtcdClient) Swap(ctx context.Context, entries []EtcdEntry) (swapped bool, err error) {
	var txn message
	for _, e := range entries {
		unchanged := message{}.withNumber(compareTarget, lastWrite).with(compareKey, []byte(e.Key)).withNumber(compareRevision, e.Revision)
		txn = txn.with(txnCompare, unchanged).with(txnSuccess, put(e)).with(txnFailure, get(e.Key))
	}
	response, err := c.call(ctx, "KV/Txn", txn)
	if err != nil || response.number(txnSucceeded) != 0 {
		return err == nil, err
	}
	return false, update(entries, response)
}

func put(e EtcdEntry) message {
	return message{}.with(opPut, message{}.with(putKey, []byte(e.Key)).with(putValue, e.Value))
}

func linearizableGet(key string) message {
	return message{}.with(opRange, message{}.with(rangeKey, []byte(key)))
}

func get(key string) message {
	return message{}.with(opRange, message{}.with(rangeKey, []byte(key)).withNumber(rangeSerializable, 1))
}

// update copies the results of the gets in a response to the entries.
func update(entries []EtcdEntry, response message) error {
	results := response.all(txnResponses)
	if len(results) != len(entries) {
		return fmt.Errorf("etcd has sent %d results for %d keys", len(results), len(entries))
	}
	for i, result := range results {
		found := result.first(opRange).first(rangeEntries)
		entries[i].Value, entries[i].Revision = found.first(entryValue), found.number(entryRevision)
	}
	return nil
}
