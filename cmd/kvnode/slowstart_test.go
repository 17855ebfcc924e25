package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

const slowStartToken = "a-token-of-this-test-0123456789abcdef"

func likeKubelet() *tls.Config { return &tls.Config{InsecureSkipVerify: true} }

// putWithTLS sends a request, and returns its connection.
func putWithTLS(t *testing.T, addr, path, body string) net.Conn {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	conn, err := (&tls.Dialer{Config: likeKubelet()}).DialContext(ctx, "tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	fmt.Fprintf(conn, "PUT %s HTTP/1.1\r\nHost: node\r\nContent-Length: %d\r\n\r\n%s", path, len(body), body)
	return conn
}

func unstartedNode(t *testing.T, token string) *clusterkit.ClusterKit {
	t.Helper()
	ck, err := clusterkit.NewClusterKit(clusterkit.Options{
		NodeID: "node-1", HTTPAddr: "127.0.0.1:0", RaftAddr: "127.0.0.1:0", DataDir: t.TempDir(), Bootstrap: true,
		Token: token, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ck.Stop() })
	return ck
}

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

	listener = answerProbesDuring(listener, unstartedNode(t, ""), 0, func() {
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

func TestProbesWithTLSAreAnsweredWhileTheStoreOpens(t *testing.T) {
	ck := unstartedNode(t, slowStartToken)
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	addr := listener.Addr().String()
	value := strings.Repeat("0123456789", maxProbeBytes/2)

	var patient net.Conn
	listener = answerProbesDuring(listener, ck, 0, func() {
		patient = putWithTLS(t, addr, "/patient", value)
		prober := http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: likeKubelet(), DisableKeepAlives: true}}
		for _, scheme := range []string{"https", "http"} {
			request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, scheme+"://"+addr+"/livez", http.NoBody)
			response, err := prober.Do(request)
			if err != nil {
				t.Fatal(err)
			}
			if body, _ := io.ReadAll(response.Body); response.StatusCode != http.StatusOK || !strings.Contains(string(body), "node-1") {
				t.Errorf("%s: the probe gets %s %s", scheme, response.Status, body)
			}
			response.Body.Close()
		}
		ctx, cancel := context.WithTimeout(t.Context(), 400*time.Millisecond)
		defer cancel()
		if _, err := ck.DialContext(ctx, "tcp", addr); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the handshake of a node returns %v", err)
		}
	})
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if r.URL.Path != "/patient" || string(body) != value {
			t.Errorf("the store receives %s with %d bytes", r.URL.Path, len(body))
		}
		fmt.Fprintf(w, "TLS: %v, from a node: %v", identity.PeerOf(r).Secure, ck.FromNode(r))
	})}
	listener = ck.SecureHTTP(server, listener)
	go func() { _ = server.Serve(listener) }()
	defer server.Close()

	response, err := http.ReadResponse(bufio.NewReader(patient), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if body, _ := io.ReadAll(response.Body); string(body) != "TLS: true, from a node: false" {
		t.Errorf("the response is %q", body)
	}
}
