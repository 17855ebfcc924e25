package identity

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
)

// Login is how a client proves its identity to a cluster. The zero value is for clusters
// that let clients in without credentials.
type Login struct {
	// Token is the token of a user.
	Token string
	// JoinToken is the token that the nodes share. Its owner has all rights.
	JoinToken string
}

// ResemblesUserToken reports whether text has the form AUTHORITY.SECRET. The authority is empty in a
// cluster without a join token.
func ResemblesUserToken(text string) bool { return strings.Contains(text, ".") }

// Prepare makes the transport connect as the cluster expects, and returns the scheme for
// URLs.
func (l Login) Prepare(t *http.Transport) (scheme string, err error) {
	dial := t.DialContext
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	switch {
	case l.JoinToken != "":
		k, err := NewKeyring("the owner of the join token", nil, l.JoinToken)
		if err != nil {
			return "", err
		}
		t.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := dial(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			secured, err := k.Connect(ctx, conn)
			if err != nil {
				_ = conn.Close() // a handshake that timed out has closed it
				return nil, err
			}
			return secured, nil
		}
		return "http", nil // the connections are already secure
	case l.Token != "":
		if !ResemblesUserToken(l.Token) {
			return "", errors.New("it is not the token of a user: these have the form AUTHORITY.SECRET")
		}
		authority, _, _ := strings.Cut(l.Token, ".")
		t.DialTLSContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
			return dialTLS(ctx, dial, authority, addr)
		}
		return "https", nil
	default:
		return "http", nil
	}
}

// DialFunc opens a connection, like [net.Dialer.DialContext].
type DialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// dialTLS connects to a node as a user.
func dialTLS(ctx context.Context, dial DialFunc, authority, addr string) (*tls.Conn, error) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	conn, err := dial(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	secured := tls.Client(conn, trust(authority, host))
	if err := secured.HandshakeContext(ctx); err != nil {
		_ = conn.Close() // a handshake that timed out has closed it
		return nil, err
	}
	return secured, nil
}

// DialTLS connects to a node of the cluster that issued the token of the user.
func (l Login) DialTLS(ctx context.Context, dialer *net.Dialer, addr string) (*tls.Conn, error) {
	return l.DialTLSOver(ctx, dialer.DialContext, addr)
}

// DialTLSOver is like [Login.DialTLS], on any network.
func (l Login) DialTLSOver(ctx context.Context, dial func(context.Context, string, string) (net.Conn, error), addr string) (*tls.Conn, error) {
	authority, _, _ := strings.Cut(l.Token, ".")
	return dialTLS(ctx, dial, authority, addr)
}

// Try sends a request that every user may send, and returns the HTTP status of the answer.
func (l Login) Try(ctx context.Context, addr string) (status int, err error) {
	return l.TryWith(ctx, nil, addr)
}

// TryWith is like [Login.Try], and connects with dial. If dial is nil, it uses TCP.
func (l Login) TryWith(ctx context.Context, dial DialFunc, addr string) (status int, err error) {
	transport := &http.Transport{DialContext: dial}
	defer transport.CloseIdleConnections()
	scheme, err := l.Prepare(transport)
	if err != nil {
		return 0, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, scheme+"://"+addr+"/cluster", http.NoBody)
	if err != nil {
		return 0, err
	}
	l.Authorize(req.Header)
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return 0, err
	}
	return resp.StatusCode, resp.Body.Close()
}

// IsMismatch reports whether a connection failed because its ends have different tokens, or
// the node has none.
func IsMismatch(err error) bool {
	if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "remote error" {
		return true
	}
	return errors.As(err, new(*tls.CertificateVerificationError)) || errors.As(err, new(x509.UnknownAuthorityError)) ||
		errors.As(err, new(x509.HostnameError)) || errors.As(err, new(tls.RecordHeaderError)) || errors.Is(err, http.ErrSchemeMismatch)
}

// Authorize adds the token of a user to the header of a request.
func (l Login) Authorize(h http.Header) {
	if l.Token != "" && l.JoinToken == "" {
		h.Set("Authorization", "Bearer "+l.Token)
	}
}

// trust returns the TLS settings of a client that connects to a host. It accepts
// certificates of the authority with this fingerprint, whatever their names: the authority
// only issues certificates for the nodes of one cluster. Other certificates are checked as
// usual, for clusters whose operator has set one.
func trust(authority, host string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, ServerName: host,
		InsecureSkipVerify: true, // VerifyConnection verifies
		VerifyConnection: func(s tls.ConnectionState) error {
			options := x509.VerifyOptions{DNSName: host, Intermediates: x509.NewCertPool()}
			for _, c := range s.PeerCertificates[1:] {
				if fingerprint(c) == authority {
					options.DNSName, options.Roots = "", x509.NewCertPool()
					options.Roots.AddCert(c)
				}
				options.Intermediates.AddCert(c)
			}
			if _, err := s.PeerCertificates[0].Verify(options); outOfDate(err) {
				return explain(err)
			} else if err != nil {
				return fmt.Errorf("the node does not belong to the cluster that issued the token: %w", err)
			}
			return nil
		},
	}
}

func fingerprint(c *x509.Certificate) string {
	sum := sha256.Sum256(c.Raw)
	return hex.EncodeToString(sum[:16])
}

// Fingerprint identifies the authority that the login trusts. It is "" for the zero value.
func (l Login) Fingerprint() (string, error) {
	if l.JoinToken == "" {
		authority, _, _ := strings.Cut(l.Token, ".")
		return authority, nil
	}
	k, err := NewKeyring("", nil, l.JoinToken)
	if err != nil {
		return "", err
	}
	return k.Authority().Fingerprint(), nil
}

// Authority returns the certificates of the cluster's authorities in PEM format, for clients
// that cannot verify a fingerprint. There is one for each token of the cluster. It asks the
// node at addr if necessary.
func (l Login) Authority(ctx context.Context, dial DialFunc, addr string) ([]byte, error) {
	var bundle []byte
	if l.JoinToken != "" {
		k, err := NewKeyring("", nil, l.JoinToken)
		if err != nil {
			return nil, err
		}
		for _, a := range k.authorities {
			bundle = append(bundle, encode(a.cert)...)
		}
		return bundle, nil
	}
	authority, _, _ := strings.Cut(l.Token, ".")
	conn, err := dialTLS(ctx, dial, authority, addr)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	// The node has signed the handshake, which includes the whole list.
	sent := conn.ConnectionState().PeerCertificates
	if !slices.ContainsFunc(sent, func(c *x509.Certificate) bool { return fingerprint(c) == authority }) {
		return nil, errors.New("the node has a certificate of its operator, which clients should already trust")
	}
	for _, c := range sent {
		if c.CheckSignatureFrom(c) == nil {
			bundle = append(bundle, encode(c)...)
		}
	}
	return bundle, nil
}

func encode(c *x509.Certificate) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})
}
