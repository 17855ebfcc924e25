package identity

import (
	"crypto/tls"
	"crypto/x509"
	"strings"
	"testing"
)

// Users have saved the certificate, and their tokens contain its fingerprint. This one is from
// release 0.1.0.
func TestAuthorityNeverChanges(t *testing.T) {
	if got := keyring(t, "a", first).Authority().Fingerprint(); got != "551316f9c9872e3fb9c76f24641558d8" {
		t.Errorf("the fingerprint is %s", got)
	}
}

func TestChainLeadsToEveryAuthority(t *testing.T) {
	k := keyring(t, "a", strings.Join([]string{first, second, first, "the third token of the cluster", "the fourth token of the cluster"}, ","))
	var sent []*x509.Certificate
	for _, der := range k.current.public.Certificates[0].Certificate {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			t.Fatal(err)
		}
		sent = append(sent, c)
	}
	if len(sent) != 8 {
		t.Fatalf("four tokens give %d certificates", len(sent))
	}
	for i, a := range k.authorities {
		// Clients that never search need each certificate directly before its issuer.
		if err := sent[i].CheckSignatureFrom(sent[i+1]); err != nil || string(sent[i].AuthorityKeyId) != string(a.cert.SubjectKeyId) {
			t.Errorf("certificate %d does not lead to the next one: %v", i, err)
		}
		if err := trust(a.Fingerprint(), "").VerifyConnection(tls.ConnectionState{PeerCertificates: sent}); err != nil {
			t.Errorf("a user of authority %d: %v", i, err)
		}
	}
}
