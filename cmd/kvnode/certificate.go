package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/certwatch"
	"github.com/skshohagmiah/clusterkit/internal/cli"
)

const certificateSetting = "TLS_CERT_FILE"

// certificate is read from files, and again after each change.
type certificate struct {
	cert, key string

	mu sync.Mutex
	// loaded is nil until the files could be used once. certPEM and keyPEM were their contents.
	loaded          *tls.Certificate
	certPEM, keyPEM string
}

// get implements GetCertificate of [tls.Config]. While the new files cannot be used, for
// example because only one of them is replaced yet, it returns the old certificate. A call of
// load must have succeeded before.
func (c *certificate) get(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	renewalErr := c.load()
	certwatch.Describe(hello, certificateSetting, renewalErr)
	return c.loaded, nil
}

// load reads both files, and takes their certificate if it is new. It compares the contents,
// because a copy can keep the time of a file.
func (c *certificate) load() error {
	certPEM, err := cli.ReadSettings(c.cert)
	if err != nil {
		return err
	}
	keyPEM, err := cli.ReadSettings(c.key)
	if err != nil {
		return err
	}
	if c.loaded != nil && certPEM == c.certPEM && keyPEM == c.keyPEM {
		return nil
	}
	next, err := tls.X509KeyPair([]byte(certPEM), []byte(keyPEM))
	if err != nil {
		return fmt.Errorf("%q with the key %q: %w", c.cert, c.key, err)
	}
	// X509KeyPair leaves Leaf out with some settings of GODEBUG.
	if next.Leaf, err = x509.ParseCertificate(next.Certificate[0]); err != nil {
		return err
	}
	if c.loaded != nil && validNow(c.loaded.Leaf) && !validNow(next.Leaf) {
		return fmt.Errorf("%q has expired or is not valid yet: it is valid from %s to %s", c.cert, next.Leaf.NotBefore.Format(time.RFC3339), next.Leaf.NotAfter.Format(time.RFC3339))
	}
	c.loaded = &next
	c.certPEM, c.keyPEM = certPEM, keyPEM
	return nil
}

func validNow(cert *x509.Certificate) bool {
	now := time.Now()
	return !now.Before(cert.NotBefore) && !now.After(cert.NotAfter)
}

// certificateWarnings returns the warnings that a node would give about its certificate.
func (c *config) certificateWarnings() []string {
	if c.certificate == nil {
		return nil
	}
	return certwatch.Inspect(certificateSetting, c.certificate.loaded).Warnings()
}
