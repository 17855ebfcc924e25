package httpkit_test

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
)

// pipes is a listener for in-memory connections, for tests in simulated time.
type pipes chan net.Conn

func (p pipes) Accept() (net.Conn, error) {
	conn, ok := <-p
	if !ok {
		return nil, net.ErrClosed
	}
	return conn, nil
}

func (p pipes) Close() error   { return nil }
func (p pipes) Addr() net.Addr { return &net.TCPAddr{} }

// serve runs the handler and returns a connection to it.
func serve(t *testing.T, handle http.HandlerFunc) net.Conn {
	t.Helper()
	l := make(pipes, 1)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		handle(w, httpkit.KeepMoving(w, r))
	})}
	closed := make(chan struct{})
	server.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateClosed {
			close(closed)
		}
	}
	go func() { _ = server.Serve(l) }()
	client, conn := net.Pipe()
	l <- conn
	t.Cleanup(func() {
		close(l)
		_ = client.Close()
		_ = server.Close()
		// Since Go 1.27, the server waits half a second before it closes a connection whose body has
		// stalled. Simulated time stops when the test ends, so the test must outlast that.
		<-closed
	})
	return client
}

func answerOf(t *testing.T, conn net.Conn) *http.Response {
	t.Helper()
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	return resp
}

func TestStalledBodiesTimeOut(t *testing.T) {
	for name, handle := range map[string]http.HandlerFunc{
		"read": func(w http.ResponseWriter, r *http.Request) {
			if _, err := io.ReadAll(r.Body); !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("read: %v", err)
			}
			w.WriteHeader(http.StatusRequestTimeout)
		},
		// The server reads the rest of the body before it responds.
		"not read": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusRequestTimeout) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				conn, start := serve(t, handle), time.Now()
				if _, err := io.WriteString(conn, "PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\nhalf"); err != nil {
					t.Fatal(err)
				}
				resp := answerOf(t, conn)
				defer resp.Body.Close()
				if took := time.Since(start); resp.StatusCode != http.StatusRequestTimeout || !resp.Close || took != httpkit.BodyTimeout {
					t.Errorf("%s after %v, closed %t", resp.Status, took, resp.Close)
				}
			})
		})
	}
}

func TestSlowBodiesContinue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 20
		conn := serve(t, func(w http.ResponseWriter, r *http.Request) {
			got, err := io.ReadAll(r.Body)
			if err != nil {
				t.Errorf("after %d bytes: %v", len(got), err)
			}
			// The handler may take longer than the timeout after the end of the body.
			select {
			case <-time.After(2 * httpkit.BodyTimeout):
			case <-r.Context().Done():
				t.Error("the request was canceled at the end of its body")
			}
			fmt.Fprint(w, len(got))
		})
		if _, err := fmt.Fprintf(conn, "PUT / HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n", size); err != nil {
			t.Fatal(err)
		}
		for range size {
			<-time.After(httpkit.BodyTimeout - time.Second)
			if _, err := io.WriteString(conn, "x"); err != nil {
				t.Fatal(err)
			}
		}
		resp := answerOf(t, conn)
		defer resp.Body.Close()
		if got, err := io.ReadAll(resp.Body); string(got) != fmt.Sprint(size) || resp.Close {
			t.Errorf("%s: %s, %v, closed %t", resp.Status, got, err, resp.Close)
		}
	})
}

func TestRead(t *testing.T) {
	for _, size := range []int{0, 1, 64 << 10, 64<<10 + 1, 1<<20 - 1} {
		want := bytes.Repeat([]byte("abc"), size/3+1)[:size]
		got, err := httpkit.ReadBody(iotest.HalfReader(io.MultiReader(bytes.NewReader(want), strings.NewReader("more"))), size, 0)
		if err != nil || !bytes.Equal(got, want) || cap(got) != len(got) {
			t.Errorf("%d bytes: got %d, of %d, %v", size, len(got), cap(got), err)
		}
		if _, err := httpkit.ReadBody(bytes.NewReader(want), size+1, 0); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%d bytes of %d: %v", size, size+1, err)
		}
	}
}

// A large Content-Length alone allocates almost no memory.
func TestReadAllocatesWhatArrives(t *testing.T) {
	result := testing.Benchmark(func(b *testing.B) {
		for range b.N {
			_, _ = httpkit.ReadBody(strings.NewReader("few bytes"), 1<<30, 0)
		}
	})
	if got := result.AllocedBytesPerOp(); got > 128<<10 {
		t.Errorf("%d bytes allocated", got)
	}
}

// countedReads counts the calls of Read.
type countedReads struct {
	io.Reader
	calls int
}

func (r *countedReads) Read(p []byte) (int, error) {
	r.calls++
	return r.Reader.Read(p)
}

func TestATrustedSizeIsReadAtOnce(t *testing.T) {
	const size = 1 << 20
	text := strings.Repeat("x", size)
	r := &countedReads{Reader: strings.NewReader(text)}
	if b, err := httpkit.ReadBody(r, size, size); string(b) != text || err != nil || r.calls != 1 {
		t.Errorf("%d calls have read %d bytes: %v", r.calls, len(b), err)
	}
}
