package transport

import (
	"errors"
	"io"
	"net/http"
	"reflect"
	"regexp"
)

// source is a body at the moment when this package first sees it. A handler of the
// application's own server may have read from it before.
type source struct {
	body   io.Reader
	length int64
	// isWhole reports whether the body had this size. Call it after the end of the body.
	isWhole func(size int64) bool
}

// sourceOf returns the current body of the request.
//
// net/http has no way to ask whether a body of unknown length was read. To refuse all such
// bodies would break handlers that never touch them, so sourceOf looks at the private
// fields of the standard readers. The tests fail if a Go release changes them. Any other
// reader counts as whole unless it is empty.
func sourceOf(r *http.Request) source {
	s := source{body: r.Body, length: r.ContentLength}
	if s.length >= 0 || r.Body == http.NoBody {
		s.isWhole = func(size int64) bool { return size >= s.length }
		return s
	}
	reader := unwrap(reflect.ValueOf(r.Body))
	chunks := field(reader, "src")
	left, atEnd, lastEnd := field(chunks, "n"), field(chunks, "checkEnd"), field(chunks, "buf")
	switch received := field(field(reader, "stream"), "bodyBytes"); {
	case received.CanInt(): // HTTP/2
		s.isWhole = func(size int64) bool { return size >= received.Int() }
	case left.IsValid() && atEnd.IsValid() && lastEnd.IsValid(): // HTTP/1.1
		unread := left.IsZero() && atEnd.IsZero() && lastEnd.IsZero()
		s.isWhole = func(int64) bool { return unread }
	case field(reader, "s").IsValid() && field(reader, "i").IsValid(): // bytes.Reader or strings.Reader
		unread := field(reader, "i").IsZero()
		s.isWhole = func(int64) bool { return unread }
	default:
		s.isWhole = func(size int64) bool { return size > 0 && r.MultipartForm == nil }
	}
	return s
}

// readAll reads the source through another reader.
func (s source) readAll(through io.Reader) ([]byte, error) {
	body, err := io.ReadAll(through)
	if errors.Is(err, http.ErrBodyReadAfterClose) || err == nil && !s.isWhole(int64(len(body))) {
		return nil, ErrBodyConsumed
	}
	return body, err
}

// unwrap returns the reader below those for http.MaxBytesReader, "Expect: 100-continue",
// io.NopCloser and io.TeeReader.
func unwrap(reader reflect.Value) reflect.Value {
	for _, name := range []string{"r", "readCloser", "Reader"} {
		if inner := field(reader, name); inner.Kind() == reflect.Interface {
			return unwrap(inner)
		}
	}
	return reader
}

var knownPackages = regexp.MustCompile(`^(io|bytes|strings|net/http.*|golang\.org/x/net/http2)$`)

// field returns a field of a struct of the known packages, or the zero Value.
func field(v reflect.Value, name string) reflect.Value {
	for v.Kind() == reflect.Interface || v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	if v.Kind() != reflect.Struct || !knownPackages.MatchString(v.Type().PkgPath()) {
		return reflect.Value{}
	}
	return v.FieldByName(name)
}
