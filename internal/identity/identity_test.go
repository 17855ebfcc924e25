package identity

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"
)

const (
	first  = "the first token of the cluster"
	second = "the second token of the cluster"
)

// derived has a function for each token, which derives its authority at the first call.
var derived sync.Map

// deriveOnce is newAuthority, which is slow on purpose, with a cache.
func deriveOnce(token string) (*Authority, error) {
	derive, _ := derived.LoadOrStore(token, sync.OnceValues(func() (*Authority, error) { return newAuthority(token) }))
	return derive.(func() (*Authority, error))()
}

func keyring(t *testing.T, name, tokens string) *Keyring {
	t.Helper()
	k := emptyKeyring(name, []string{"127.0.0.1", "node.example"}, deriveOnce)
	setTokens(t, k, tokens)
	return k
}

// connect returns the error of a connection between two members, in both directions.
func connect(t *testing.T, from, to *Keyring) error {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		if c, err := to.Members(l).Accept(); err == nil {
			_, _ = io.Copy(c, c)
			c.Close()
		}
	}()
	raw, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer raw.Close()
	c, err := from.Connect(t.Context(), raw)
	if err != nil {
		return err
	}
	// The first byte shows whether the other side has accepted the certificate.
	if _, err := c.Write([]byte{1}); err != nil {
		return err
	}
	_, err = io.ReadFull(c, make([]byte, 1))
	return err
}

func TestTokensDecideWhoConnects(t *testing.T) {
	a := keyring(t, "a", first)
	for _, other := range []struct {
		tokens string
		ok     bool
	}{
		{first, true},
		{second, false},
		{first + ", " + second, true},
	} {
		b := keyring(t, "b", other.tokens)
		for _, pair := range [][2]*Keyring{{a, b}, {b, a}} {
			if err := connect(t, pair[0], pair[1]); (err == nil) != other.ok {
				t.Errorf("%s to %s with the tokens %q: %v", pair[0].name, pair[1].name, other.tokens, err)
			} else if err != nil && !strings.Contains(err.Error(), "another token") {
				t.Errorf("the error does not explain the mistake: %v", err)
			}
		}
	}
}

// TestTokenIsReplaced changes the token of two nodes one after the other. They can connect
// at each step.
func TestTokenIsReplaced(t *testing.T) {
	a, b := keyring(t, "a", first), keyring(t, "b", first)
	for _, tokens := range []string{first + "," + second, second + "," + first, second} {
		for _, k := range []*Keyring{a, b} {
			if err := k.SetTokens(tokens); err != nil {
				t.Fatal(err)
			}
			for _, pair := range [][2]*Keyring{{a, b}, {b, a}} {
				if err := connect(t, pair[0], pair[1]); err != nil {
					t.Fatalf("%s has the tokens %q: %v", k.name, tokens, err)
				}
			}
		}
	}
	if err := connect(t, keyring(t, "c", first), a); err == nil {
		t.Error("the old token is still accepted")
	}
}

func TestShortTokensAreRefused(t *testing.T) {
	for _, tokens := range []string{"", "short", first + ","} {
		if _, err := NewKeyring("a", nil, tokens); err == nil {
			t.Errorf("%q was accepted", tokens)
		}
	}
}

func TestMembersConnectWhateverTheirClocksShow(t *testing.T) {
	right := keyring(t, "right", first)
	for _, now := range []time.Time{time.Unix(1, 0), time.Now().AddDate(0, 0, -2), time.Now().AddDate(50, 0, 0)} {
		wrong := keyring(t, "wrong", first)
		wrong.current.member.Time = func() time.Time { return now }
		for _, pair := range [][2]*Keyring{{right, wrong}, {wrong, right}} {
			if err := connect(t, pair[0], pair[1]); err != nil {
				t.Errorf("%s to %s at %v: %v", pair[0].name, pair[1].name, now, err)
			}
		}
	}
}

func TestCertificateFromTheFutureIsBlamedOnTheClocks(t *testing.T) {
	k := keyring(t, "a", first)
	chain, a := k.current.member.Certificates[0].Certificate, k.Authority()
	leaf, err := x509.ParseCertificate(chain[0])
	if err != nil {
		t.Fatal(err)
	}
	leaf.NotBefore = time.Now().Add(time.Hour)
	if chain[0], err = x509.CreateCertificate(rand.Reader, leaf, a.cert, leaf.PublicKey, a.key); err != nil {
		t.Fatal(err)
	}
	for who, err := range map[string]error{
		"member": connect(t, keyring(t, "b", first), k),
		"user":   trust(a.Fingerprint(), "").VerifyConnection(tls.ConnectionState{PeerCertificates: []*x509.Certificate{leaf, a.cert}}),
	} {
		if err == nil || !strings.Contains(err.Error(), "the clocks of both machines") {
			t.Errorf("a %s gets %v", who, err)
		}
	}
}

// TestPort sends requests of members and clients to one port.
func TestPort(t *testing.T) {
	k := keyring(t, "a", first)
	roots := x509.NewCertPool()
	roots.AddCert(k.Authority().cert)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{ConnContext: Remember, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, "%+v sent %s", PeerOf(r), body)
	})}
	go func() { _ = server.Serve(k.Port(l)) }()
	defer server.Close()
	member := keyring(t, "b", first)
	for _, c := range []struct {
		scheme, want string
		transport    *http.Transport
	}{
		{"http", "{Secure:true Member:b} sent text", &http.Transport{DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			raw, err := new(net.Dialer).DialContext(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			return member.Connect(ctx, raw)
		}}},
		{"https", "{Secure:true Member:} sent text", &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}},
		{"http", "{Secure:false Member:} sent text", &http.Transport{}},
	} {
		client := http.Client{Transport: c.transport}
		for range 2 { // the second request uses the same connection
			resp, err := client.Post(c.scheme+"://"+l.Addr().String(), "text/plain", strings.NewReader("text"))
			if err != nil {
				t.Error(err)
				continue
			}
			got, err := io.ReadAll(resp.Body)
			resp.Body.Close()
			if err != nil || string(got) != c.want {
				t.Errorf("got %q, %v; want %q", got, err, c.want)
			}
		}
		c.transport.CloseIdleConnections()
	}
}

// TestClientsTrustTheListOfTokens connects with the token of a user while the token of the
// cluster is replaced. The token names the authority of the old or of the new one.
func TestClientsTrustTheListOfTokens(t *testing.T) {
	of := func(token string) Login {
		return Login{Token: keyring(t, "", token).Authority().Fingerprint() + ".secret"}
	}
	before, after, other := of(first), of(second), Login{Token: "0123456789abcdef.secret"}
	k := keyring(t, "a", first)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.NotFoundHandler()}
	go func() { _ = server.Serve(k.Clients(l)) }()
	defer server.Close()
	for _, step := range []struct {
		tokens                 string
		before, after, another bool
	}{
		{first, true, false, false},
		{first + "," + second, true, true, false},
		{second + "," + first, true, true, false},
		{second, false, true, false},
	} {
		if err := k.SetTokens(step.tokens); err != nil {
			t.Fatal(err)
		}
		for login, want := range map[Login]bool{before: step.before, after: step.after, other: step.another} {
			transport := &http.Transport{DisableKeepAlives: true}
			scheme, err := login.Prepare(transport)
			if err != nil {
				t.Fatal(err)
			}
			resp, err := (&http.Client{Transport: transport}).Get(scheme + "://" + l.Addr().String())
			if err == nil {
				resp.Body.Close()
			}
			if (err == nil) != want {
				t.Errorf("with the tokens %q, a client of %s: %v", step.tokens, login.Token, err)
			}
		}
	}
}
