// Package identity lets the nodes of a cluster prove to each other that they belong
// together. All nodes know the cluster's token. The key of the certificate authority is
// derived from it, so each node issues its own certificates. No node has to ask another
// one for them, and they are never stored.
package identity

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base32"
	"math/big"
	"net"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// minToken is the minimum length of a token in bytes.
	minToken = 16
	// derivations makes it slow to guess a weak token from a certificate.
	derivations = 100_000
)

// All certificates are valid at any time, so that a wrong clock locks no node or client out.
// An expiry would protect little: the key of a certificate exists only in the memory of a
// process that also has the token. Replacing the token revokes the certificates.
var (
	validFrom  = time.Unix(0, 0)
	validUntil = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)
)

// NewToken returns a random token.
func NewToken() string {
	var b [20]byte
	_, _ = rand.Read(b[:]) // it never fails
	return strings.ToLower(base32.StdEncoding.EncodeToString(b[:]))
}

// Authority is the certificate authority of a cluster.
type Authority struct {
	cert *x509.Certificate
	key  crypto.Signer
}

// derivation is a token and its authority.
type derivation struct {
	token     string
	authority *Authority
}

// lastDerived spares a program with several clients, such as kvctl, a slow derivation for each.
// It has only one entry, so a node does not keep the key of a token that was replaced.
var lastDerived atomic.Pointer[derivation]

// authorityOf returns the authority of a token. Callers may share it, because it never changes.
func authorityOf(token string) (*Authority, error) {
	if last := lastDerived.Load(); last != nil && last.token == token {
		return last.authority, nil
	}
	a, err := newAuthority(token)
	if err != nil {
		return nil, err
	}
	lastDerived.Store(&derivation{token, a})
	return a, nil
}

// newAuthority derives the authority from a token. It takes some time, so that weak tokens are hard to guess.
func newAuthority(token string) (*Authority, error) {
	// 48 bytes, because the remainder of a number with 32 would not be uniform.
	seed, err := pbkdf2.Key(sha256.New, token, []byte("clusterkit authority 1"), derivations, 48)
	if err != nil {
		return nil, err
	}
	curve := elliptic.P256()
	most := new(big.Int).Sub(curve.Params().N, big.NewInt(1))
	scalar := new(big.Int).SetBytes(seed)
	scalar.Mod(scalar, most).Add(scalar, big.NewInt(1))
	key, err := ecdsa.ParseRawPrivateKey(curve, scalar.FillBytes(make([]byte, 32)))
	if err != nil {
		return nil, err
	}
	public, err := key.PublicKey.Bytes()
	if err != nil {
		return nil, err
	}
	id := sha256.Sum256(public)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "clusterkit authority"}, SubjectKeyId: id[:20],
		NotBefore: validFrom, NotAfter: validUntil,
		KeyUsage: x509.KeyUsageCertSign, IsCA: true, BasicConstraintsValid: true,
	}
	// Without a source of randomness the signature is deterministic, so that all nodes have the
	// same certificate. No byte of it may ever change: the tokens of users contain its hash.
	der, err := x509.CreateCertificate(nil, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	cert, err := x509.ParseCertificate(der)
	return &Authority{cert: cert, key: key}, err
}

// vouch returns a certificate with which clients that trust a also trust the other authority.
func (a *Authority) vouch(other *Authority) ([]byte, error) {
	// All authorities have the same subject. Without the ID of the issuer's key, clients would take
	// the result for a self-signed certificate. It also gets a random serial number of its own.
	template := *other.cert
	template.AuthorityKeyId, template.SerialNumber = a.cert.SubjectKeyId, nil
	return x509.CreateCertificate(rand.Reader, &template, a.cert, other.key.Public(), a.key)
}

// Fingerprint identifies the authority.
func (a *Authority) Fingerprint() string { return fingerprint(a.cert) }

// issue returns a new certificate for a name and its hosts.
func (a *Authority) issue(name string, hosts []string, usage ...x509.ExtKeyUsage) (tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, err
	}
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return tls.Certificate{}, err
	}
	template := &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: name},
		NotBefore: validFrom, NotAfter: validUntil,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: usage,
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, key.Public(), a.key)
	return tls.Certificate{Certificate: [][]byte{der, a.cert.Raw}, PrivateKey: key}, err
}
