package httpkit_test

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
)

var chat = httpkit.Upgrade{Name: "chat/1", Method: http.MethodGet, Path: "/chat"}

// serveUpgrade returns a connection whose other end reads one request and passes it to respond.
func serveUpgrade(t *testing.T, respond func(net.Conn, *http.Request)) net.Conn {
	client, server := net.Pipe()
	done := make(chan struct{})
	t.Cleanup(func() {
		client.Close()
		<-done
		server.Close()
	})
	go func() {
		defer close(done)
		if req, err := http.ReadRequest(bufio.NewReader(server)); err == nil {
			respond(server, req)
		}
	}()
	return client
}

func TestConnectionOutlivesTheContextOfItsHandshake(t *testing.T) {
	conn := serveUpgrade(t, func(conn net.Conn, req *http.Request) {
		if !chat.Requested(req) || req.URL.Path != chat.Path {
			t.Errorf("got the request %v", req)
		}
		_ = chat.Confirm(conn, http.Header{"Hello": {req.Header.Get("Name")}})
		_, _ = io.Copy(io.Discard, conn)
	})
	ctx, cancel := context.WithCancel(t.Context())
	answer, err := chat.Open(ctx, conn, "node:1", http.Header{"Name": {"a"}})
	cancel()
	if err != nil || answer.Get("Hello") != "a" {
		t.Fatalf("got %v, %v", answer, err)
	}
	if _, err := io.WriteString(conn, "frame"); err != nil {
		t.Error(err)
	}
}

func TestOtherAnswersAreRefusals(t *testing.T) {
	for answer, want := range map[string]string{
		"HTTP/1.1 403 Forbidden\r\nContent-Length: 4\r\n\r\nwhy\n":    "403 Forbidden: why",
		"HTTP/1.1 101 Switching Protocols\r\nUpgrade: chat/2\r\n\r\n": "101 Switching Protocols: ",
	} {
		conn := serveUpgrade(t, func(conn net.Conn, _ *http.Request) { _, _ = io.WriteString(conn, answer) })
		_, err := chat.Open(t.Context(), conn, "node:1", nil)
		if !errors.As(err, new(*httpkit.UpgradeRefusal)) || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestContextEndsAHandshakeWithoutAnswer(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	conn := serveUpgrade(t, func(net.Conn, *http.Request) { cancel() })
	if _, err := chat.Open(ctx, conn, "node:1", nil); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}
