package main

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

func TestOnlyProbesAreAnsweredWhileTheStoreOpens(t *testing.T) {
	cfg := &config{control: clusterkit.Options{DataDir: t.TempDir()}}
	listener, err := listen(cfg.network(), "HTTP_ADDR", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	cfg.control.HTTPAddr = listener.Addr().String()
	dial := func() net.Conn {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", cfg.control.HTTPAddr)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	const request = "GET /readyz HTTP/1.1\r\nHost: node\r\n\r\n"
	early, silent := dial(), dial()
	fmt.Fprint(early, request)

	listener = answerProbesDuring(listener, "node-1", 0, func() {
		for range 3 {
			if err := healthcheck(t.Context(), cfg); err != nil {
				t.Error(err)
			}
		}
		kv, err := client.New(client.Config{Endpoints: []string{cfg.control.HTTPAddr}, Timeout: 400 * time.Millisecond})
		if err != nil {
			t.Fatal(err)
		}
		defer kv.Close()
		if _, err := kv.Set(t.Context(), "k", nil); err == nil || !strings.Contains(err.Error(), "no answer to GET /livez") {
			t.Errorf("a write returns %v", err)
		}
	})
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, "the store has answered ", r.URL.Path)
	})}
	go func() { _ = server.Serve(listener) }()
	defer server.Close()

	late := dial()
	fmt.Fprint(silent, request)
	fmt.Fprint(late, request)
	for _, conn := range []net.Conn{early, silent, late} {
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			t.Fatal(err)
		}
		if body, _ := io.ReadAll(response.Body); string(body) != "the store has answered /readyz" {
			t.Errorf("the response is %q", body)
		}
		response.Body.Close()
	}
}
