package transport

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

const testLimit = 2 * MaxKeptBody

func readAll(r *http.Request)  { _, _ = io.Copy(io.Discard, r.Body) }
func readSome(r *http.Request) { _, _ = io.CopyN(io.Discard, r.Body, 3) }

func putBack(r *http.Request) {
	b, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(b))
}

func limited(next func(*http.Request)) func(*http.Request) {
	return func(r *http.Request) {
		r.Body = http.MaxBytesReader(nil, r.Body, testLimit)
		next(r)
	}
}

// Each handler runs on real servers: with both protocols, with and without a length, and
// with Record before it, after it, or not at all.
func TestBodyIsWholeOrAnError(t *testing.T) {
	need.Time(t)
	const small, refused = "z=1&a=b%20c", "an error"
	large := strings.Repeat("x", MaxKeptBody) + small
	for _, tt := range []struct {
		name                      string
		handler                   func(*http.Request)
		sent, recorded, otherwise string
	}{
		{"unread", func(*http.Request) {}, small, small, small},
		{"unread and large", limited(func(*http.Request) {}), large, large, large},
		{"empty", readAll, "", "", ""},
		{"read", readAll, small, small, refused},
		{"read with a limit", limited(readAll), small, small, refused},
		{"read and large", readAll, large, refused, refused},
		{"partly read", readSome, small, small, refused},
		{"partly read with a limit", limited(readSome), small, small, refused},
		{"partly read and large", readSome, large, large, refused},
		{"partly read and too large", readSome, large + large, refused, refused},
		{"closed", func(r *http.Request) { _ = r.Body.Close() }, small, small, refused},
		{"form", func(r *http.Request) { _ = r.ParseForm() }, small, small, "a=b+c&z=1"},
		{"put back", putBack, small, small, small},
		{"put back and large", putBack, large, large, large},
		{"put back and read", func(r *http.Request) { putBack(r); readAll(r) }, small, small, refused},
		{"put back and partly read", func(r *http.Request) { putBack(r); readSome(r) }, small, small, refused},
		{"replaced", func(r *http.Request) {
			readAll(r)
			r.Body, r.ContentLength = io.NopCloser(strings.NewReader("z")), 1
		}, small, "z", "z"},
	} {
		results := make(chan string, 1)
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/before" {
				r = RecordBody(r)
			}
			tt.handler(r)
			if r.URL.Path == "/after" {
				r = RecordBody(r)
			}
			body, err := ReplayBody(w, r, testLimit)
			if err != nil {
				body = []byte(refused)
			}
			results <- string(body)
		}))
		s.Config.Protocols = protocols(true, true)
		s.Start()
		for path, want := range map[string]string{"/before": tt.recorded, "/after": tt.otherwise, "/never": tt.otherwise} {
			for _, c := range []client{{}, {chunked: true}, {chunked: true, expect: true}, {http2: true}, {http2: true, chunked: true}} {
				t.Run(fmt.Sprintf("%s%s/%+v", tt.name, path, c), func(t *testing.T) {
					c.put(t, s.URL+path, tt.sent)
					if got := <-results; got != want {
						t.Errorf("%d bytes, %.20q; want %d, %.20q", len(got), got, len(want), want)
					}
				})
			}
		}
		s.Close()
	}
}

func protocols(http1, http2 bool) *http.Protocols {
	var p http.Protocols
	p.SetHTTP1(http1)
	p.SetUnencryptedHTTP2(http2)
	return &p
}

type client struct{ http2, chunked, expect bool }

// put ignores the answer, which can be lost if the server does not read the whole body.
func (c client) put(t *testing.T, url, body string) {
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPut, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if c.chunked {
		req.Body, req.ContentLength = io.NopCloser(req.Body), -1
	}
	if c.expect {
		req.Header.Set("Expect", "100-continue")
	}
	transport := &http.Transport{Protocols: protocols(!c.http2, c.http2)}
	defer transport.CloseIdleConnections()
	if resp, err := transport.RoundTrip(req); err == nil {
		_ = resp.Body.Close()
	}
}

func TestErrorThatTheHandlerIgnoredIsReturned(t *testing.T) {
	for _, handler := range []func(*http.Request){readAll, putBack} {
		cut := io.MultiReader(strings.NewReader("half"), iotest.ErrReader(io.ErrUnexpectedEOF))
		r := RecordBody(httptest.NewRequest(http.MethodPut, "/", cut))
		handler(r)
		if body, err := ReplayBody(nil, r, testLimit); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%q, %v", body, err)
		}
	}
}
