package copies

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"
)

const (
	// seriesType is the content type of a series: a response with one or more chunks. Each
	// follows its length, in lengthBytes and little-endian. The last chunk of the snapshot is
	// followed by an end marker: a length of 0.
	//
	// A series may also end after any chunk, and does not say why. The target asks for the rest, and
	// the status of that response reports the end of the snapshot or an error.
	seriesType  = "application/vnd.clusterkit.chunks"
	lengthBytes = 4
	// seriesTime is how long a series takes new chunks. Its end costs a round trip. In return, the
	// source notices a snapshot that was released, and the size of the chunks follows the rate.
	seriesTime = 5 * time.Second
)

// chunkRequest asks for the chunks after a key, of about size bytes each.
type chunkRequest struct {
	pin   string
	after []byte
	size  int
}

// chunkBuffers holds buffers for sending and receiving chunks.
var chunkBuffers = sync.Pool{New: func() any { return new([]byte) }}

// reuse returns a buffer to chunkBuffers, unless it has grown for a large chunk.
func reuse(buf *[]byte) {
	if cap(*buf) <= largeChunkBytes {
		chunkBuffers.Put(buf)
	}
}

// sendChunks handles a request for chunks. It returns an error only if it has written nothing.
func (m *Manager) sendChunks(ctx context.Context, w http.ResponseWriter, req chunkRequest) error {
	held, done, err := m.leases.use(req.pin)
	if err != nil {
		return err
	}
	defer done()
	buf, _ := chunkBuffers.Get().(*[]byte)
	defer reuse(buf)
	var turn uint64
	*buf, turn, err = held.first((*buf)[:0], req.after, req.size)
	if errors.Is(err, io.EOF) {
		w.WriteHeader(http.StatusNoContent)
		return nil
	}
	if err != nil {
		return err
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(m.ctx, cancel)()
	out := chunkWriter{manager: m, held: held, response: w}
	out.writeSeries(ctx, buf, turn, req.size)
	return nil
}

// chunkWriter writes the chunks of one response. It reports no errors, because the target notices
// by the announced length that a chunk was cut short.
type chunkWriter struct {
	manager  *Manager
	held     *snapshotLease
	response http.ResponseWriter
}

// writeSeries writes the chunk in buf, and then the next ones of its turn.
func (w chunkWriter) writeSeries(ctx context.Context, buf *[]byte, turn uint64, size int) {
	w.response.Header().Set("Content-Type", seriesType)
	end := time.Now().Add(seriesTime)
	for {
		err := w.send(binary.LittleEndian.AppendUint32(nil, uint32(len(*buf))))
		if err == nil {
			err = w.write(ctx, *buf)
		}
		if err != nil || time.Now().After(end) {
			return
		}
		*buf, err = w.held.next((*buf)[:0], turn, size)
		if errors.Is(err, io.EOF) {
			w.held.finished.Store(true)
			_ = w.send(make([]byte, lengthBytes)) // without the marker, the target asks again
		}
		if err != nil {
			return
		}
	}
}

// write sends a chunk at the throttled rate.
func (w chunkWriter) write(ctx context.Context, chunk []byte) error {
	m := w.manager
	for len(chunk) > 0 {
		part := chunk[:min(len(chunk), m.throttle.Part())]
		priority := hasPriority(m.node.Map(), w.held.partition, w.held.to.Node)
		if err := m.outPriority.Take(ctx, m.throttle.Out, len(part), priority); err != nil {
			return err
		}
		if err := w.send(part); err != nil {
			return err
		}
		m.metrics.out.Add(float64(len(part)))
		w.held.count(len(part))
		chunk = chunk[len(part):]
	}
	return nil
}

// send passes bytes to the connection. It does not buffer them, because the throttle or the storage
// may delay the next ones.
func (w chunkWriter) send(b []byte) error {
	control := http.NewResponseController(w.response)
	if err := control.SetWriteDeadline(time.Now().Add(partTimeout)); err != nil && !errors.Is(err, http.ErrNotSupported) {
		return err
	}
	if _, err := w.response.Write(b); err != nil {
		return err
	}
	_ = control.Flush() // the next write reports a broken connection
	return nil
}
