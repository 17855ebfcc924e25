package copies

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
)

// chunkReader receives the chunks of a snapshot in order. It asks the source for the rest whenever
// a response has ended or failed. Only one goroutine may use it, and it must call hangUp at the end.
type chunkReader struct {
	from *source
	pin  string
	// after is the cursor after the last chunk that next has returned.
	after []byte

	// response is nil between two requests. cancel ends its request.
	response *peer.Response
	cancel   context.CancelFunc
}

// next reads the next chunk into buf, and returns nil at the end. The chunk shares memory with buf.
// An error is one of [source.failure], or wraps errSpoilt. The call can then be retried.
func (r *chunkReader) next(ctx context.Context, buf []byte) (Chunk, []byte, error) {
	length, err := r.nextLength(ctx)
	if errors.Is(err, errNoMoreChunks) {
		return nil, buf, nil
	}
	if err == nil {
		buf, err = r.read(ctx, r.response, length, buf[:0])
	}
	var chunk Chunk
	if err == nil {
		chunk, err = r.decode(buf)
	}
	if err != nil {
		r.hangUp()
	}
	return chunk, buf, err
}

var errNoMoreChunks = errors.New("the snapshot has no more chunks")

// nextLength moves to the next chunk, and returns its length. At the end of the snapshot it returns
// errNoMoreChunks.
func (r *chunkReader) nextLength(ctx context.Context) (int64, error) {
	if r.response != nil {
		if length, err := r.readLength(); !errors.Is(err, io.EOF) {
			return length, err
		}
		r.hangUp()
	}
	if err := r.ask(ctx); err != nil {
		return 0, err
	}
	if r.response.Status == http.StatusNoContent {
		return 0, errNoMoreChunks
	}
	return r.readLength()
}

// ask requests the chunks after the cursor.
func (r *chunkReader) ask(ctx context.Context) error {
	addr, err := r.from.address()
	if err != nil {
		return err
	}
	ctx, r.cancel = context.WithCancel(ctx)
	defer r.limitWait().Stop()
	r.response, err = chunkCall.Open(ctx, r.from.manager.client, addr, url.Values{
		"pin":   {r.pin},
		"after": {base64.RawURLEncoding.EncodeToString(r.after)},
		"bytes": {strconv.Itoa(r.from.manager.throttle.ChunkBytes())},
		// Without these two, a source of release 0.6.0 sends no series and no end marker.
		"stream": {"true"},
		"end":    {"true"},
	})
	if err != nil {
		return r.from.failure(err)
	}
	return nil
}

// limitWait ends the request unless the caller stops the timer within partTimeout.
func (r *chunkReader) limitWait() *time.Timer { return time.AfterFunc(partTimeout, r.cancel) }

// readLength reads the length before a chunk of a series. If the series has ended in good order,
// the error also wraps [io.EOF]. At an end marker, it returns errNoMoreChunks.
func (r *chunkReader) readLength() (int64, error) {
	defer r.limitWait().Stop()
	var length [lengthBytes]byte
	if _, err := io.ReadFull(r.response, length[:]); err != nil {
		return 0, fmt.Errorf("%w: a chunk is missing: %w", errUnreachable, err)
	}
	if n := binary.LittleEndian.Uint32(length[:]); n > 0 {
		return int64(n), nil
	}
	// Reading to the end also lets the next request reuse the connection.
	if _, err := io.ReadFull(r.response, length[:1]); !errors.Is(err, io.EOF) {
		return 0, fmt.Errorf("%w: the response does not end after its end marker", errSpoilt)
	}
	r.from.freed = true
	return 0, errNoMoreChunks
}

// read reads a chunk into the empty buf, at the throttled rate for copies. It allocates memory as
// the data arrive, not by the announced length.
func (r *chunkReader) read(ctx context.Context, body io.Reader, length int64, buf []byte) ([]byte, error) {
	if length < 0 || length > maxChunkBytes {
		return buf, fmt.Errorf("%w: it announces %d bytes, and at most %d are allowed", errSpoilt, length, maxChunkBytes)
	}
	m := r.from.manager
	for len(buf) < int(length) {
		part := min(m.throttle.Part(), int(length)-len(buf))
		if cap(buf)-len(buf) < part {
			buf = slices.Grow(buf, min(max(part, len(buf)), int(length)-len(buf)))
		}
		stalled := r.limitWait()
		n, err := io.ReadAtLeast(body, buf[len(buf):len(buf)+part], 1)
		stalled.Stop()
		buf = buf[:len(buf)+n]
		m.metrics.in.Add(float64(n))
		r.from.heard()
		if err == nil {
			err = m.inPriority.Take(ctx, m.throttle.In, n, hasPriority(m.node.Map(), r.from.partition, m.self.Node))
		}
		if err != nil {
			return buf, fmt.Errorf("%w: a chunk was cut short: %w", errUnreachable, err)
		}
	}
	return buf, nil
}

// decode verifies a chunk, and moves the cursor after it.
func (r *chunkReader) decode(b []byte) (Chunk, error) {
	chunk, err := r.from.manager.storage.DecodeChunk(b)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errSpoilt, err)
	}
	r.after = append(r.after[:0], chunk.End()...)
	return chunk, nil
}

// hangUp ends the open request, if there is one. The source then stops sending.
func (r *chunkReader) hangUp() {
	if r.response != nil {
		r.response.Close()
	}
	if r.cancel != nil {
		r.cancel()
	}
	r.response, r.cancel = nil, nil
}
