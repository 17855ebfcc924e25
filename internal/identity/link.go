package identity

import (
	"bytes"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"slices"
	"time"
)

// renewAfter is the age at which [Keyring.Renew] ends a connection. It limits the handshakes
// while two members have different first tokens.
const renewAfter = time.Second

var errReplaced = errors.New("the certificate is not from a current token of the cluster")

// link is the connection below TLS. If the peer is a member, the keyring knows the link until
// it is closed, and closes it when the peer's token is removed.
type link struct {
	net.Conn
	keyring *Keyring

	// The lock of the keyring guards the other fields. own and peer are the certificates of
	// the authorities of the two ends.
	own, peer []byte
	since     time.Time
	closed    bool
}

func (l *link) Close() error {
	l.forget()
	return l.Conn.Close()
}

func (l *link) forget() {
	l.keyring.mu.Lock()
	defer l.keyring.mu.Unlock()
	l.closed = true
	delete(l.keyring.links, l)
}

// track returns a copy of the settings for members, whose handshake adds the link to the keyring.
func (l *link) track(member *tls.Config) *tls.Config {
	config, k := member.Clone(), l.keyring
	config.VerifyConnection = func(s tls.ConnectionState) error {
		k.mu.Lock()
		defer k.mu.Unlock()
		if l.closed {
			return net.ErrClosed
		}
		// The tokens may have changed during the handshake. Only the direct issuer counts,
		// because a current authority may have vouched for a replaced one.
		for _, chain := range s.VerifiedChains {
			if len(chain) == 2 && k.trusts(chain[1].Raw) {
				l.own, l.peer, l.since = member.Certificates[0].Certificate[1], chain[1].Raw, time.Now()
				k.links[l] = struct{}{}
				return nil
			}
		}
		return errReplaced
	}
	return config
}

// trusts reports whether an authority belongs to a current token. The caller holds k.mu.
func (k *Keyring) trusts(authority []byte) bool {
	return slices.ContainsFunc(k.authorities, func(a *Authority) bool { return bytes.Equal(a.cert.Raw, authority) })
}

// closeUntrusted closes the connections to members whose token was removed.
func (k *Keyring) closeUntrusted() {
	var untrusted []*link
	k.mu.Lock()
	for l := range k.links {
		if !k.trusts(l.peer) {
			untrusted = append(untrusted, l)
		}
	}
	k.mu.Unlock()
	for _, l := range untrusted {
		_ = l.Close() // its owner may have closed it meanwhile
	}
}

// Renew wraps the handler of a [Keyring.Port]. If a member's connection depends on another
// token than the first, it ends after the response. So members move to a new token between
// two requests, and the removal of the old one interrupts none.
func (k *Keyring) Renew(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if Outdated(r) && r.Header.Get("Upgrade") == "" {
			w.Header().Set("Connection", "close")
		}
		next.ServeHTTP(w, r)
	})
}

// Outdated reports whether the connection of a request should be renewed, see [Keyring.Renew].
func Outdated(r *http.Request) bool {
	c, ok := r.Context().Value(connKey{}).(*conn)
	return ok && c.keyring.outdated(c.link)
}

func (k *Keyring) outdated(l *link) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	first := k.authorities[0].cert.Raw
	return l.peer != nil && (!bytes.Equal(l.own, first) || !bytes.Equal(l.peer, first)) && time.Since(l.since) > renewAfter
}
