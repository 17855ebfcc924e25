package certwatch

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"
)

// GetCertificate is the callback of [tls.Config].
type GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error)

// answer is what the callback returns for one server name.
type answer struct {
	cert *tls.Certificate
	err  error
	// setting and renewalErr are the arguments of Describe.
	setting    string
	renewalErr error
}

type answerKey struct{}

// defaultSetting is the option that has the callback.
const defaultSetting = "GetCertificate"

// Describe lets a callback tell the [Watcher] which setting names its certificate, and why it
// cannot use a newer one. It has no effect in the handshake of a client.
func Describe(hello *tls.ClientHelloInfo, setting string, renewalErr error) {
	if a, ok := hello.Context().Value(answerKey{}).(*answer); ok {
		a.setting = setting
		a.renewalErr = renewalErr
	}
}

// callbackGrace is how long a stopping node waits for a callback that ignores its context.
const callbackGrace = time.Second

var errProbeEnds = errors.New("the probe needs no more of the handshake")

// probe calls get as the handshake of a client would. Callbacks use the connection, the context
// and the algorithms of their argument, so probe begins a real handshake in memory. It ends that
// before anything is signed. The answer has no meaning if the context has ended.
func probe(ctx context.Context, get GetCertificate, serverName string) answer {
	clientConn, serverConn := net.Pipe()
	answered := make(chan answer, 1)
	go func() {
		defer serverConn.Close()
		answered <- serveProbe(ctx, get, serverConn)
	}()
	// The server sends no certificate, so there is nothing to verify.
	client := tls.Client(clientConn, &tls.Config{ServerName: serverName, MinVersion: tls.VersionTLS13, InsecureSkipVerify: true}) //nolint:gosec // see above
	_ = client.HandshakeContext(ctx)
	_ = clientConn.Close()
	select {
	case a := <-answered:
		return a
	case <-time.After(callbackGrace):
		return answer{setting: defaultSetting, err: context.Cause(ctx)}
	}
}

func serveProbe(ctx context.Context, get GetCertificate, conn net.Conn) (a answer) {
	a.setting = defaultSetting
	defer func() {
		if p := recover(); p != nil {
			a.err = fmt.Errorf("the callback has panicked: %v", p)
		}
	}()
	server := tls.Server(conn, &tls.Config{MinVersion: tls.VersionTLS13, GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		a.cert, a.err = get(hello)
		return nil, errProbeEnds
	}})
	_ = server.HandshakeContext(context.WithValue(ctx, answerKey{}, &a))
	return a
}
