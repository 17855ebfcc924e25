package httpkit

import (
	"errors"
	"io"
	"net/http"
	"time"
)

// This file reads request bodies safely. A client that stops sending cannot
// keep a connection open, and a large Content-Length alone does not allocate
// memory.

// BodyTimeout is the maximum time without any data while a request body is
// incomplete.
const BodyTimeout = 10 * time.Second

// KeepMoving returns r with a body whose reads fail with
// [os.ErrDeadlineExceeded] if no data arrive for [BodyTimeout]. After the end of
// the body, the client has [ResponseTimeout] to receive the response.
//
// This also works if the handler does not read the body, because the server
// reads the rest of it before it responds.
func KeepMoving(w http.ResponseWriter, r *http.Request) *http.Request {
	if r.ContentLength == 0 {
		return r
	}
	b := &moving{ReadCloser: r.Body, conn: http.NewResponseController(w)}
	b.extend()
	with := r.WithContext(r.Context())
	with.Body = b
	return with
}

type moving struct {
	io.ReadCloser
	conn *http.ResponseController
}

// extend ignores errors, because connections in some tests have no deadlines.
func (b *moving) extend() { _ = b.conn.SetReadDeadline(time.Now().Add(BodyTimeout)) }

func (b *moving) Read(p []byte) (int, error) {
	b.extend()
	n, err := b.ReadCloser.Read(p)
	if err != nil {
		_ = b.conn.SetWriteDeadline(time.Now().Add(ResponseTimeout))
	}
	if errors.Is(err, io.EOF) {
		// The server keeps reading to notice when the client disconnects, so remove
		// the deadline. After any other error the deadline stays, and the server
		// stops reading as well.
		_ = b.conn.SetReadDeadline(time.Time{})
	}
	return n, err
}

// firstPart is the amount of memory that Read allocates before any data arrive.
const firstPart = 64 << 10

// ReadBody reads exactly size bytes. It allocates memory as the data arrive, so
// that a wrong size costs little. It returns [io.ErrUnexpectedEOF] if r ends
// early. It allocates up to trusted bytes before any data arrive, which spares the
// copies for a sender that has sent as much before.
func ReadBody(r io.Reader, size, trusted int) ([]byte, error) {
	b := make([]byte, min(size, max(trusted, firstPart)))
	for read := 0; ; {
		n, err := io.ReadFull(r, b[read:])
		read += n
		switch {
		case errors.Is(err, io.EOF):
			return nil, io.ErrUnexpectedEOF
		case err != nil:
			return nil, err
		case read == size:
			return b, nil
		}
		grown := make([]byte, min(size, 2*len(b)))
		copy(grown, b)
		b = grown
	}
}
