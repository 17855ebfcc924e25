package localcluster

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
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
	txnCompare, txnSuccess, txnFailure         = 1, 2, 3
	txnSucceeded, txnResponses                 = 2, 3
	compareTarget, compareKey, compareRevision = 2, 3, 6
	opRange, opPut                             = 1, 2
	rangeKey, rangeSerializable, rangeEntries  = 1, 7, 2
	putKey, putValue                           = 1, 2
	entryRevision, entryValue                  = 3, 5
	statusHeader, statusLeader, headerMember   = 1, 4, 2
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

// Read returns the keys as this member has them, without asking the others. That is the
// cheapest read, and good enough before an [EtcdClient.Swap].
func (c *EtcdClient) Read(ctx context.Context, keys ...string) ([]EtcdEntry, error) {
	var txn message
	for _, key := range keys {
		txn = txn.with(txnSuccess, get(key))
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
		put := message{}.with(opPut, message{}.with(putKey, []byte(e.Key)).with(putValue, e.Value))
		txn = txn.with(txnCompare, unchanged).with(txnSuccess, put).with(txnFailure, get(e.Key))
	}
	response, err := c.call(ctx, "KV/Txn", txn)
	if err != nil || response.number(txnSucceeded) != 0 {
		return err == nil, err
	}
	return false, update(entries, response)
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

// prefixBytes is the size of what precedes a message: a flag for compression, and the length.
const prefixBytes = 5

func (c *EtcdClient) call(ctx context.Context, method string, request message) (message, error) {
	body := append(binary.BigEndian.AppendUint32(make([]byte, 1, prefixBytes+len(request)), uint32(len(request))), request...)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url+method, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}}
	resp, err := c.transport.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if body, err = io.ReadAll(resp.Body); err != nil {
		return nil, err
	}
	status := resp.Trailer
	if len(status) == 0 {
		status = resp.Header // a response without a message
	}
	if code := status.Get("Grpc-Status"); code != "0" {
		return nil, fmt.Errorf("%s: HTTP %d, gRPC status %q: %s", method, resp.StatusCode, code, status.Get("Grpc-Message"))
	}
	if len(body) < prefixBytes {
		return nil, errors.New(method + ": the response has no message")
	}
	return body[prefixBytes:], nil
}
