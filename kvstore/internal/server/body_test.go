package server_test

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/migrations"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/server"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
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

// A client sends half a body and then nothing. It gets an error response within
// a bounded time, and the connection is closed.
func TestStalledBody(t *testing.T) {
	for name, request := range map[string]string{
		"value with length": "PUT /v1/kv/key HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\nhalf",
		"value in chunks":   "PUT /v1/kv/key HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\na\r\nhalf",
		"batch":             "POST /v1/batch HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\n{",
		"keys":              "POST /v1/mget HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\n{",
		"throttle":          "PUT /v1/migrations/throttle HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\n{",
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := &fakeStore{asked: make(chan asked, 1)}
				r := rest.NewRouter(slices.Concat(server.KeyRoutes(store), new(migrations.Service).Routes())...)
				server, l := &http.Server{Handler: r}, make(pipes, 1)
				closed := make(chan struct{})
				server.ConnState = func(_ net.Conn, state http.ConnState) {
					if state == http.StateClosed {
						close(closed)
					}
				}
				go func() { _ = server.Serve(l) }()
				defer func() { _ = server.Close() }()
				defer close(l)
				client, conn := net.Pipe()
				defer client.Close()
				l <- conn
				if _, err := io.WriteString(client, request); err != nil {
					t.Fatal(err)
				}
				resp, err := http.ReadResponse(bufio.NewReader(client), nil)
				if err != nil {
					t.Fatal(err)
				}
				defer resp.Body.Close()
				text, err := io.ReadAll(resp.Body)
				if err != nil {
					t.Fatal(err)
				}
				e := wantError(t, answer{resp, text}, http.StatusRequestTimeout, api.CodeTimeout)
				if !strings.Contains(e.Message, "the request was not executed") || !resp.Close {
					t.Errorf("%q, closed %t", e.Message, resp.Close)
				}
				wantNotAsked(t, store)
				<-closed // since Go 1.27, half a second after the answer
			})
		})
	}
}
