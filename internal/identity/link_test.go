package identity

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

func setTokens(t *testing.T, k *Keyring, tokens string) {
	t.Helper()
	if err := k.SetTokens(tokens); err != nil {
		t.Fatal(err)
	}
}

// echoing connects a member to a listener. The function sends a byte there and back.
func echoing(t *testing.T, from *Keyring, secure func(net.Listener) net.Listener) func() error {
	t.Helper()
	l := httptest.NewUnstartedServer(nil).Listener
	defer l.Close()
	raw, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	there, err := secure(l).Accept()
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		defer there.Close()
		_, _ = io.Copy(there, there)
	}()
	here, err := from.Connect(t.Context(), raw)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { here.Close() })
	return func() error {
		_ = here.SetDeadline(time.Now().Add(time.Minute))
		_, _ = here.Write([]byte{1})
		_, err := here.Read(make([]byte, 1))
		return err
	}
}

func TestConnectionsEndWithTheirToken(t *testing.T) {
	node, old, current := keyring(t, "node", second+","+first), keyring(t, "old", first+","+second), keyring(t, "current", second)
	kept := echoing(t, current, node.Port)
	ended := map[string]func() error{
		"HTTP port": echoing(t, old, node.Port), "Raft port": echoing(t, old, node.Members),
		"Redis port": echoing(t, old, node.Clients), "outgoing": echoing(t, node, old.Members),
	}
	setTokens(t, node, second+","+first)
	for name, echo := range ended {
		if err := echo(); err != nil {
			t.Errorf("%s, while the token is in the list: %v", name, err)
		}
	}
	setTokens(t, node, second)
	for name, echo := range ended {
		if err := echo(); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%s: the connection is open: %v", name, err)
		}
	}
	if err := kept(); err != nil {
		t.Errorf("with the current token: %v", err)
	}
	await.True(t, "the keyring to forget closed connections", func() bool {
		old.mu.Lock()
		defer old.mu.Unlock()
		return len(old.links) <= 3 // the test has not closed its own ends yet
	})
}

// During a replacement, every client sees the new authority vouch for the old one.
func TestVouchingMakesNoMember(t *testing.T) {
	old := keyring(t, "old", first+","+second)
	own := &old.current.member.Certificates[0]
	own.Certificate = append(own.Certificate, old.current.public.Certificates[0].Certificate[2:]...)
	if err := connect(t, old, keyring(t, "node", second)); err == nil {
		t.Error("the replaced token is accepted")
	}
}

func TestConnectionsAreRenewedBeforeTheirTokenIsRemoved(t *testing.T) {
	node := keyring(t, "node", first)
	server := httptest.NewUnstartedServer(node.Renew(http.NotFoundHandler()))
	server.Listener, server.Config.ConnContext = node.Port(server.Listener), Remember
	server.Start()
	defer server.Close()
	transport := &http.Transport{}
	if _, err := (Login{JoinToken: first}).Prepare(transport); err != nil {
		t.Fatal(err)
	}
	closes := func() bool {
		resp, err := (&http.Client{Transport: transport}).Get(server.URL)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		_, _ = io.Copy(io.Discard, resp.Body)
		return resp.Close
	}
	if closes() {
		t.Error("a connection with the first token ends")
	}
	setTokens(t, node, second+","+first)
	await.True(t, "a response that ends the connection", closes)
}
