package identity

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"
)

// MemberName is the server name for which members connect to each other. Their
// certificates contain it, and those for clients do not.
const MemberName = "member.clusterkit.internal"

// handshakeTimeout limits a handshake, because the kernel of a peer accepts connections even
// while its process is suspended.
const handshakeTimeout = 3 * time.Second

// Keyring is the identity of one member of the cluster: a node, or a tool
// that an operator starts with the token.
type Keyring struct {
	name  string
	hosts []string
	// derive returns the authority of a token.
	derive func(token string) (*Authority, error)
	// GetCertificate, if not nil, returns the certificate for clients, in place of one from
	// the authority. Set it before the first use.
	GetCertificate func(*tls.ClientHelloInfo) (*tls.Certificate, error)

	mu          sync.Mutex
	tokens      string
	authorities []*Authority
	current     *configs
	// links are the open connections to members.
	links map[*link]struct{}
}

// configs are the TLS settings with the current certificates.
type configs struct {
	// member is for connections between members, and public for those of clients.
	member, public *tls.Config
}

// NewKeyring returns the identity of a member. hosts are the names and IP addresses
// that clients use for it. For tokens see [Keyring.SetTokens].
func NewKeyring(name string, hosts []string, tokens string) (*Keyring, error) {
	k := emptyKeyring(name, hosts, authorityOf)
	return k, k.SetTokens(tokens)
}

func emptyKeyring(name string, hosts []string, derive func(token string) (*Authority, error)) *Keyring {
	return &Keyring{name: name, hosts: hosts, derive: derive, links: map[*link]struct{}{}}
}

// CheckTokens returns an error if the list has a token that is too short.
func CheckTokens(tokens string) error {
	for token := range strings.SplitSeq(tokens, ",") {
		if n := len(strings.TrimSpace(token)); n < minToken {
			return fmt.Errorf("a token has %d characters: use at least %d, such as %q", n, minToken, NewToken())
		}
	}
	return nil
}

// SetTokens replaces the tokens, which are separated by commas. The first one is for
// the certificates of this member. Members with a certificate of any of them are
// accepted. Open connections to members with another token are closed.
func (k *Keyring) SetTokens(tokens string) error {
	if err := CheckTokens(tokens); err != nil {
		return err
	}
	var authorities []*Authority
	for token := range strings.SplitSeq(tokens, ",") {
		a, err := k.derive(strings.TrimSpace(token))
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(authorities, func(known *Authority) bool { return known.cert.Equal(a.cert) }) {
			authorities = append(authorities, a)
		}
	}
	next, err := k.issue(authorities)
	if err != nil {
		return err
	}
	k.mu.Lock()
	k.tokens, k.authorities, k.current = tokens, authorities, next
	k.mu.Unlock()
	k.closeUntrusted()
	return nil
}

// Tokens returns the current tokens, separated by commas.
func (k *Keyring) Tokens() string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.tokens
}

// Authority returns the authority of the first token. Clients that trust the authority of
// any token in the list accept this member.
func (k *Keyring) Authority() *Authority {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.authorities[0]
}

func (k *Keyring) issue(authorities []*Authority) (*configs, error) {
	member, err := authorities[0].issue(k.name, []string{MemberName}, x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth)
	if err != nil {
		return nil, err
	}
	public, err := authorities[0].issue(k.name, k.hosts, x509.ExtKeyUsageServerAuth)
	if err != nil {
		return nil, err
	}
	above, err := chainOf(authorities)
	if err != nil {
		return nil, err
	}
	public.Certificate = append(public.Certificate[:1], above...)
	trusted := x509.NewCertPool()
	for _, a := range authorities {
		trusted.AddCert(a.cert)
	}
	return &configs{
		member: &tls.Config{
			MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{member},
			ServerName: MemberName, RootCAs: trusted,
			ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: trusted,
			// A resumed session could outlive a token.
			SessionTicketsDisabled: true,
		},
		public: &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{public}},
	}, nil
}

// chainOf returns what follows a certificate of the first authority, so that a client accepts it
// if it trusts any of the authorities.
//
// OpenSSL follows the first possible issuer, and gives up at a self-signed one that it does not
// trust. So each authority vouches for the one before it, and this single path comes first. The
// authorities themselves follow, for clients that know only a fingerprint. They begin with the
// last one, because Java takes all certificates before a trusted one for the path.
func chainOf(authorities []*Authority) ([][]byte, error) {
	var path, roots [][]byte
	for i, a := range authorities {
		if i > 0 {
			cross, err := a.vouch(authorities[i-1])
			if err != nil {
				return nil, err
			}
			path = append(path, cross)
		}
		roots = append(roots, a.cert.Raw)
	}
	slices.Reverse(roots)
	return append(path, roots...), nil
}

// configs returns the current TLS settings.
func (k *Keyring) configs() *configs {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.current
}

// server returns the TLS settings of an accepted connection. Only with clients set, it accepts
// others than members.
func (k *Keyring) server(l *link, clients bool) *tls.Config {
	return &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		c := k.configs()
		switch {
		case hello.ServerName == MemberName || !clients:
			return l.track(c.member), nil
		case k.GetCertificate != nil:
			return &tls.Config{MinVersion: tls.VersionTLS13, GetCertificate: k.GetCertificate}, nil
		default:
			return c.public, nil
		}
	}}
}

// Connect makes a connection to another member secure. The caller still owns conn if
// Connect returns an error.
func (k *Keyring) Connect(ctx context.Context, conn net.Conn) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	l := &link{Conn: conn, keyring: k}
	secured := tls.Client(l, l.track(k.configs().member))
	if err := secured.HandshakeContext(ctx); err != nil {
		l.forget()
		return nil, explain(err)
	}
	return securedConn{secured}, nil
}

// securedConn is a TLS connection whose Close never blocks, because it does not announce
// the end to the peer.
type securedConn struct{ *tls.Conn }

func (c securedConn) Close() error { return c.NetConn().Close() }

// explain returns an error that names the probable mistake of an operator.
func explain(err error) error {
	switch {
	case outOfDate(err):
		return fmt.Errorf("the node's certificate is not valid at this time: check its dates, and the clocks of both machines: %w", err)
	case errors.As(err, new(tls.RecordHeaderError)):
		return fmt.Errorf("the node has no token: start it with the token of this cluster; if it has one, connect without a plaintext proxy, and with ExternalHTTP call SecureHTTP: %w", err)
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("the node has another token: start all nodes with the same one: %w", err)
	default:
		return err
	}
}

// outOfDate reports whether a certificate was refused for its dates. That of an operator can be.
func outOfDate(err error) bool {
	invalid, ok := errors.AsType[x509.CertificateInvalidError](err)
	return ok && invalid.Reason == x509.Expired
}

// Members returns a listener that only accepts members. The handshake takes place when
// a connection is first used.
func (k *Keyring) Members(l net.Listener) net.Listener {
	return &secure{Listener: l, keyring: k}
}

// Clients returns a listener that accepts clients with TLS.
func (k *Keyring) Clients(l net.Listener) net.Listener {
	return &secure{Listener: l, keyring: k, clients: true}
}

type secure struct {
	net.Listener
	keyring *Keyring
	clients bool
}

func (s *secure) Accept() (net.Conn, error) {
	c, err := s.Listener.Accept()
	if err != nil {
		return nil, err
	}
	l := &link{Conn: c, keyring: s.keyring}
	return securedConn{tls.Server(l, s.keyring.server(l, s.clients))}, nil
}
