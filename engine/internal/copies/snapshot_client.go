package copies

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/replication"
)

// askTimeout limits requests that the source answers at once.
const askTimeout = 10 * time.Second

// The calls of [SnapshotPath]. None waits for a connection, because the copy would count as stalled.
// The slots limit their number.
var (
	holdCall    = snapshotCall(http.MethodPost, peer.Stream, askTimeout, peer.JSON[heldSnapshot]())
	keepCall    = snapshotCall(http.MethodPut, peer.Long, askTimeout, peer.Encoding[peer.None]{})
	releaseCall = snapshotCall(http.MethodDelete, peer.Long, askTimeout, peer.Encoding[peer.None]{})
	// chunkCall has no timeout, because the throttle decides how long the chunks take.
	chunkCall = snapshotCall(http.MethodGet, peer.Stream, 0, peer.Encoding[peer.None]{})
)

func snapshotCall[A any](method string, lane peer.Lane, timeout time.Duration, answer peer.Encoding[A]) *peer.Endpoint[url.Values, A] {
	return &peer.Endpoint[url.Values, A]{
		Method:   method,
		Path:     SnapshotPath,
		URL:      func(query url.Values) string { return SnapshotPath + "?" + query.Encode() },
		Answer:   answer,
		Timeout:  timeout,
		Lane:     lane,
		ReadOnly: true,
	}
}

// source is a client for the snapshot of one partition on another node.
type source struct {
	manager   *Manager
	peer      replication.Peer
	partition uint32
	// heard is called whenever part of a chunk has arrived.
	heard func()
	// freed is set when the source has sent an end marker, and so has a free slot again.
	freed bool
}

var (
	// errUnreachable is returned if the source does not answer properly. A
	// retry may succeed.
	errUnreachable = errors.New("the source is not responding")
	// errSpoilt is returned for a chunk that was damaged in transit.
	errSpoilt = errors.New("a snapshot chunk was corrupted in transit")
)

// address returns the address of the source. The error wraps errUnreachable or errSnapshotGone.
func (s *source) address() (string, error) {
	n := s.manager.node.Map().Node(s.peer.Node)
	if n == nil || n.Store != s.peer.Store {
		return "", fmt.Errorf("%w: %s has left the cluster, or has another disk", errSnapshotGone, s.peer.Node)
	}
	if !n.Alive {
		// Another node may have its address by now.
		return "", fmt.Errorf("%w: %s is down", errUnreachable, s.peer.Node)
	}
	return n.IP, nil
}

// failure wraps the error of a call in errUnreachable, errSnapshotGone, errBusy or errDamagedSource.
func (s *source) failure(err error) error {
	refusal, refused := errors.AsType[*peer.Refusal](err)
	if !refused {
		return fmt.Errorf("%w: %w", errUnreachable, err)
	}
	kind := errUnreachable
	switch refusal.Status {
	case http.StatusGone:
		kind = errSnapshotGone
	case http.StatusServiceUnavailable:
		kind = errBusy
	case http.StatusConflict:
		kind = errDamagedSource
	}
	return fmt.Errorf("%w: %s answered %s: %s", kind, s.peer.Node, refusal.StatusLine(), bytes.TrimSpace(refusal.Body))
}

// ask calls the source. The errors are those of [source.failure].
func ask[A any](ctx context.Context, s *source, call *peer.Endpoint[url.Values, A], query url.Values) (answer A, err error) {
	addr, err := s.address()
	if err != nil {
		return answer, err
	}
	answer, err = call.Call(ctx, s.manager.client, addr, query)
	if err != nil {
		return answer, s.failure(err)
	}
	return answer, nil
}

// present reports whether the source is alive according to the map.
func (s *source) present() bool {
	n := s.manager.node.Map().Node(s.peer.Node)
	return n != nil && n.Alive && n.Store == s.peer.Store
}

// hold asks the source to open a snapshot, and returns its origin.
func (s *source) hold(ctx context.Context, urgent bool) (Origin, error) {
	query := url.Values{
		"partition": {strconv.FormatUint(uint64(s.partition), 10)},
		"node":      {s.manager.self.Node}, "store": {s.manager.self.Store},
	}
	if urgent {
		query.Set("urgent", "true")
	}
	h, err := ask(ctx, s, holdCall, query)
	if err != nil {
		return Origin{}, err
	}
	return Origin{
		Node: s.peer.Node, Store: s.peer.Store, Pin: h.Pin,
		Base: partition.Position{Epoch: h.Epoch, LSN: h.LSN}, Sum: Sum{Count: h.Count, Digest: h.Digest},
	}, nil
}

// keep tells the source that the snapshot is still in use. If taken is set,
// only the log above the snapshot is still needed.
func (s *source) keep(ctx context.Context, pin string, taken bool) error {
	query := url.Values{"pin": {pin}}
	if taken {
		query.Set("taken", "true")
	}
	_, err := ask(ctx, s, keepCall, query)
	return err
}

// release tells the source that the snapshot is no longer needed. If the
// request is lost, the snapshot times out.
func (s *source) release(ctx context.Context, pin string) {
	_, _ = ask(ctx, s, releaseCall, url.Values{"pin": {pin}})
}
