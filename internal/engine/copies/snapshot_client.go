package copies

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/engine/replication"
)

// askTimeout limits requests that the source answers at once.
const askTimeout = 10 * time.Second

// source is a client for the snapshot of one partition on another node.
type source struct {
	manager   *Manager
	peer      replication.Peer
	partition uint32
	// heard is called whenever part of a chunk has arrived.
	heard func()
}

var (
	// errUnreachable is returned if the source does not answer properly. A
	// retry may succeed.
	errUnreachable = errors.New("the source does not answer")
	// errSpoilt is returned for a chunk that was damaged in transit.
	errSpoilt = errors.New("a chunk of the snapshot was damaged in transit")
)

// ask sends a request. The caller closes the response. The errors wrap
// errUnreachable, errSnapshotGone, errBusy or errDamagedSource.
func (s *source) ask(ctx context.Context, method string, query url.Values) (*http.Response, error) {
	m := s.manager.node.Map()
	n := m.Node(s.peer.Node)
	if n == nil || n.Store != s.peer.Store {
		return nil, fmt.Errorf("%w: %s has left the cluster, or has another disk", errSnapshotGone, s.peer.Node)
	}
	if !n.Alive {
		// Another node may have its address by now.
		return nil, fmt.Errorf("%w: %s is down", errUnreachable, s.peer.Node)
	}
	req, err := http.NewRequestWithContext(ctx, method, "http://"+n.IP+SnapshotPath+"?"+query.Encode(), http.NoBody)
	if err != nil {
		return nil, err
	}
	req.Header.Set(ClusterHeader, m.ClusterUUID)
	resp, err := s.manager.http.Do(req)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errUnreachable, err)
	}
	switch resp.StatusCode {
	case http.StatusOK, http.StatusNoContent:
		return resp, nil
	}
	text, _ := io.ReadAll(io.LimitReader(resp.Body, 512))
	resp.Body.Close()
	kind := errUnreachable
	switch resp.StatusCode {
	case http.StatusGone:
		kind = errSnapshotGone
	case http.StatusServiceUnavailable:
		kind = errBusy
	case http.StatusConflict:
		kind = errDamagedSource
	}
	return nil, fmt.Errorf("%w: %s answered %s: %s", kind, s.peer.Node, resp.Status, strings.TrimSpace(string(text)))
}

// present reports whether the source is alive according to the map.
func (s *source) present() bool {
	n := s.manager.node.Map().Node(s.peer.Node)
	return n != nil && n.Alive && n.Store == s.peer.Store
}

// hold asks the source to open a snapshot, and returns its origin.
func (s *source) hold(ctx context.Context, urgent bool) (Origin, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	query := url.Values{
		"partition": {strconv.FormatUint(uint64(s.partition), 10)},
		"node":      {s.manager.self.Node}, "store": {s.manager.self.Store},
	}
	if urgent {
		query.Set("urgent", "true")
	}
	resp, err := s.ask(ctx, http.MethodPost, query)
	if err != nil {
		return Origin{}, err
	}
	defer resp.Body.Close()
	var h heldSnapshot
	if err := json.NewDecoder(io.LimitReader(resp.Body, 4<<10)).Decode(&h); err != nil {
		return Origin{}, fmt.Errorf("%w: %w", errUnreachable, err)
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
	return s.send(ctx, http.MethodPut, query)
}

// release tells the source that the snapshot is no longer needed. If the
// request is lost, the snapshot times out.
func (s *source) release(ctx context.Context, pin string) {
	_ = s.send(ctx, http.MethodDelete, url.Values{"pin": {pin}})
}

func (s *source) send(ctx context.Context, method string, query url.Values) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	resp, err := s.ask(ctx, method, query)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

// chunk reads the chunk after a cursor into buf. It returns nil at the end. The
// chunk shares memory with buf. In addition to the errors of ask, an error may
// wrap errSpoilt.
func (s *source) chunk(ctx context.Context, pin string, after, buf []byte) (Chunk, []byte, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stalled := time.AfterFunc(partTimeout, cancel)
	defer stalled.Stop()
	resp, err := s.ask(ctx, http.MethodGet, url.Values{
		"pin": {pin}, "after": {base64.RawURLEncoding.EncodeToString(after)},
		"bytes": {strconv.Itoa(s.manager.throttle.chunkBytes())},
	})
	if err != nil {
		return nil, buf, err
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusNoContent {
		return nil, buf, nil
	}
	buf, err = s.read(ctx, resp, buf[:0], stalled)
	if err != nil {
		return nil, buf, fmt.Errorf("%w: a chunk was cut short: %w", errUnreachable, err)
	}
	chunk, err := s.manager.storage.DecodeChunk(buf)
	if err != nil {
		return nil, buf, fmt.Errorf("%w: %w", errSpoilt, err)
	}
	return chunk, buf, nil
}

// read reads the response body at the throttled rate for copies. It allocates
// memory as the data arrive, not by the announced length.
func (s *source) read(ctx context.Context, resp *http.Response, buf []byte, stalled *time.Timer) ([]byte, error) {
	throttle := s.manager.throttle
	if resp.ContentLength > maxChunkBytes {
		return buf, fmt.Errorf("%d bytes, at most %d are allowed", resp.ContentLength, maxChunkBytes)
	}
	for {
		part := throttle.part()
		if cap(buf)-len(buf) < part {
			grown := make([]byte, len(buf), max(2*cap(buf), len(buf)+part))
			buf = grown[:copy(grown, buf)]
		}
		n, err := io.ReadAtLeast(resp.Body, buf[len(buf):len(buf)+part], 1)
		buf = buf[:len(buf)+n]
		s.manager.metrics.in.Add(float64(n))
		s.heard()
		if taken := take(ctx, throttle.in, n); taken != nil {
			return buf, taken
		}
		stalled.Reset(partTimeout)
		switch {
		case errors.Is(err, io.EOF):
			return buf, nil
		case err != nil:
			return buf, err
		case len(buf) > maxChunkBytes:
			return buf, fmt.Errorf("more than %d bytes", maxChunkBytes)
		}
	}
}
