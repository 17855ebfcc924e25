package resp

import (
	"bufio"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

type dialer func(t *testing.T, addr string) *talker

// eachWithTLS is like each, and also runs the test over TLS.
func eachWithTLS(t *testing.T, test func(t *testing.T, listen listener, dial dialer)) {
	t.Helper()
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{DNSNames: []string{"node"}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	config := &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}, RootCAs: x509.NewCertPool(), ServerName: "node"}
	config.RootCAs.AddCert(certificate)

	each(t, func(t *testing.T, listen listener) {
		t.Run("plain", func(t *testing.T) { test(t, listen, dial) })
		t.Run("TLS", func(t *testing.T) {
			test(t, func(t *testing.T) Port {
				port := listen(t)
				port.Secure = func(conn net.Conn) net.Conn { return tls.Server(conn, config) }
				return port
			}, func(t *testing.T, addr string) *talker {
				conn := tls.Client(dial(t, addr).conn, config)
				return &talker{t, conn, bufio.NewReader(conn)}
			})
		})
	})
}

// TLS sends a last message when it closes, and waits five seconds for a client that does not read.
func TestShutdownAfterAWriteTimeout(t *testing.T) {
	eachWithTLS(t, func(t *testing.T, listen listener, dial dialer) {
		s, mget := large()
		server, addr := serve(t, listen, s, func(o *Options) { o.WriteTimeout = 100 * time.Millisecond })
		dial(t, addr).send(slices.Repeat([]string{mget}, 20)...)
		await.True(t, "the client is gone", func() bool { return s.begun.Load() > 0 && server.empty() })
		ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
		defer cancel()
		if err := server.Shutdown(ctx); err != nil {
			t.Errorf("shutdown: %v", err)
		}
	})
}

// A client that never begins the handshake delays neither other clients nor the shutdown.
func TestSilentConnection(t *testing.T) {
	eachWithTLS(t, func(t *testing.T, listen listener, connect dialer) {
		server, addr := serve(t, listen, newStore(), nil)
		silent := dial(t, addr)
		connect(t, addr).want("PING", "+PONG")
		if err := server.Shutdown(t.Context()); err != nil {
			t.Errorf("shutdown: %v", err)
		}
		silent.closed()
	})
}
