package identity

import (
	"bytes"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync/atomic"
)

// Port returns a listener for an [http.Server] that accepts connections with and
// without TLS. The handler decides with [PeerOf] what it allows. The server's
// ConnContext must be [Remember].
func (k *Keyring) Port(l net.Listener) net.Listener { return &port{l, k} }

type port struct {
	net.Listener
	keyring *Keyring
}

func (p *port) Accept() (net.Conn, error) {
	c, err := p.Listener.Accept()
	if err != nil {
		return nil, err
	}
	if prepared, ok := c.(*conn); ok { // another Port has accepted it for Peek
		return prepared, nil
	}
	return &conn{link: &link{Conn: c, keyring: p.keyring}}, nil
}

// conn is an accepted connection. The first byte that it receives shows whether the
// peer uses TLS.
//
// Close never blocks, because it does not announce the end to the peer.
type conn struct {
	*link
	// secured is nil until then, and for a connection without TLS.
	secured atomic.Pointer[tls.Conn]
	begun   bool
	// peeked has the bytes that Peek has left for Read.
	peeked []byte
}

// handshakeRecord is the first byte of a TLS connection. No HTTP request begins with it.
const handshakeRecord = 22

// IsClientHello reports whether the first bytes of a connection begin the TLS handshake of a
// client. It is false for that of a member.
func IsClientHello(first []byte) bool {
	return len(first) > 0 && first[0] == handshakeRecord && !bytes.Contains(first, []byte(MemberName))
}

// Peek waits for the first bytes of a connection from [Keyring.Port], and returns up to limit of
// them, decrypted. Read returns them again. Call it once, before any Read. It returns nothing for
// other connections, and after an error.
func Peek(accepted net.Conn, limit int) []byte {
	c, ok := accepted.(*conn)
	if !ok {
		return nil
	}
	first := make([]byte, limit)
	n, _ := c.Read(first) // Read reports the error again, unless it was a timeout
	c.peeked = first[:n]
	return c.peeked
}

func (c *conn) Read(b []byte) (int, error) {
	if len(c.peeked) > 0 {
		n := copy(b, c.peeked)
		c.peeked = c.peeked[n:]
		return n, nil
	}
	if !c.begun && len(b) > 0 {
		n, err := c.Conn.Read(b[:1])
		if n == 0 || err != nil {
			return n, err
		}
		c.begun = true
		if b[0] != handshakeRecord {
			return n, nil
		}
		c.secured.Store(tls.Server(&replayed{Conn: c.Conn, first: bytes.NewReader([]byte{handshakeRecord})}, c.keyring.server(c.link, true)))
	}
	if s := c.secured.Load(); s != nil {
		return s.Read(b)
	}
	return c.Conn.Read(b)
}

func (c *conn) Write(b []byte) (int, error) {
	if s := c.secured.Load(); s != nil {
		return s.Write(b)
	}
	return c.Conn.Write(b)
}

// CloseWrite lets the [http.Server] close a connection without losing the answer.
func (c *conn) CloseWrite() error {
	if s := c.secured.Load(); s != nil {
		return s.CloseWrite()
	}
	if tcp, ok := c.Conn.(*net.TCPConn); ok {
		return tcp.CloseWrite()
	}
	return nil
}

// SetLinger is [net.TCPConn.SetLinger].
func (c *conn) SetLinger(seconds int) error {
	if tcp, ok := c.Conn.(*net.TCPConn); ok {
		return tcp.SetLinger(seconds)
	}
	return nil
}

// replayed is a connection of which the first byte was already read.
type replayed struct {
	net.Conn
	first *bytes.Reader
}

func (r *replayed) Read(b []byte) (int, error) {
	if r.first.Len() > 0 {
		return r.first.Read(b)
	}
	return r.Conn.Read(b)
}

type connKey struct{}

// Remember makes the connection known to [PeerOf]. Use it as the ConnContext of the
// server.
func Remember(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, c)
}

// Peer is the sender of a request.
type Peer struct {
	// Secure is set if the connection uses TLS.
	Secure bool
	// Member is the name of a member of the cluster, and empty for clients.
	Member string
}

// PeerOf returns the sender of a request that has arrived through [Keyring.Port].
func PeerOf(r *http.Request) Peer {
	c, ok := r.Context().Value(connKey{}).(*conn)
	if !ok {
		return Peer{}
	}
	s := c.secured.Load()
	if s == nil {
		return Peer{}
	}
	state := s.ConnectionState()
	if len(state.VerifiedChains) == 0 {
		return Peer{Secure: true}
	}
	return Peer{Secure: true, Member: state.PeerCertificates[0].Subject.CommonName}
}
