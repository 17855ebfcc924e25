package transport

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
)

// This file returns the whole body of a request that a handler may have read from, or
// reports that a part of it is lost.

// MaxKeptBody limits what [RecordBody] keeps, so that handlers can stream large bodies.
const MaxKeptBody = 1 << 20

// ErrBodyConsumed is returned when a handler has read a part of the body that was not kept.
var ErrBodyConsumed = errors.New("the handler has read or closed the body before it forwarded the request: " +
	"take the key from the URL, or put the bytes back into r.Body and their number into r.ContentLength")

// recorder is a body that keeps what is read from it.
type recorder struct {
	source source
	// encoding is the Content-Encoding with which the body arrived.
	encoding string
	// read counts the bytes. kept has all of them until they exceed limit, and none after that.
	read, limit int64
	kept        []byte
	// err is the first error, including io.EOF.
	err error
}

type recorderKey struct{}

// RecordBody returns the request with a body that [ReplayBody] can return after it was read.
func RecordBody(r *http.Request) *http.Request {
	if r.Body == nil || r.Body == http.NoBody {
		return r
	}
	rec := &recorder{source: sourceOf(r), encoding: r.Header.Get("Content-Encoding"), limit: MaxKeptBody}
	r = r.WithContext(context.WithValue(r.Context(), recorderKey{}, rec))
	r.Body = rec
	return r
}

func (rec *recorder) Read(p []byte) (n int, err error) {
	if rec.err != nil {
		return 0, rec.err
	}
	n, rec.err = rec.source.body.Read(p)
	if rec.read += int64(n); rec.read <= rec.limit {
		rec.kept = append(rec.kept, p[:n]...)
	} else {
		rec.kept = nil
	}
	return n, rec.err
}

// Close leaves the rest readable. The server closes the source after the request.
func (*recorder) Close() error { return nil }

// ReplayBody returns the whole body of the request, or the one by which the handler has replaced
// it. The error is [ErrBodyConsumed], an [http.MaxBytesError], or that of the connection.
func ReplayBody(w http.ResponseWriter, r *http.Request, limit int64) (body []byte, err error) {
	if r.Body == nil {
		return nil, nil
	}
	switch rec, _ := r.Context().Value(recorderKey{}).(*recorder); {
	case rec != nil && rec.read > 0:
		body, err = rec.replay(w, r, limit)
	case rec != nil && r.ContentLength == rec.source.length:
		rec.limit = 0
		body, err = rec.source.readAll(http.MaxBytesReader(w, r.Body, limit))
	default:
		body, err = sourceOf(r).readAll(http.MaxBytesReader(w, r.Body, limit))
	}
	if errors.Is(err, ErrBodyConsumed) && len(r.PostForm) > 0 && r.MultipartForm == nil {
		return []byte(r.PostForm.Encode()), nil
	}
	return body, err
}

// replay returns the body after the handler has read from it. By now, r.Body may be the
// recorder, a reader around it, or a replacement.
func (rec *recorder) replay(w http.ResponseWriter, r *http.Request, limit int64) ([]byte, error) {
	hasAll := rec.read <= rec.limit
	if hasAll {
		rec.limit = limit
	}
	rest, err := io.ReadAll(http.MaxBytesReader(w, r.Body, limit))
	if err == nil {
		_, err = io.Copy(io.Discard, io.LimitReader(rec, limit+1-rec.read))
	}
	switch size := int64(len(rest)); {
	case err != nil:
		return nil, err
	case size == r.ContentLength:
		return rest, nil
	case rec.read > limit:
		return nil, &http.MaxBytesError{Limit: limit}
	case !rec.source.isWhole(rec.read):
		return nil, ErrBodyConsumed
	case size >= rec.read, hasAll && size > r.ContentLength && !bytes.Contains(rec.kept, rest):
		return rest, nil // it is not a remainder, so it is a replacement
	case hasAll && bytes.Contains(rec.kept, rest) && r.Header.Get("Content-Encoding") == rec.encoding:
		return rec.kept, nil
	default:
		return nil, ErrBodyConsumed
	}
}
