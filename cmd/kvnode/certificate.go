package main

import (
	"crypto/tls"
	"os"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/setting"
)

// certificate is read from files, and again after each change.
type certificate struct {
	cert, key string

	mu      sync.Mutex
	changed time.Time
	loaded  *tls.Certificate
}

// get implements GetCertificate of [tls.Config]. While the new files cannot be used, for
// example because only one of them is replaced yet, it returns the old certificate.
func (c *certificate) get(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	info, err := os.Stat(c.cert)
	if err == nil && c.loaded != nil && info.ModTime().Equal(c.changed) {
		return c.loaded, nil
	}
	if err == nil {
		var next tls.Certificate
		if next, err = c.load(); err == nil {
			c.loaded, c.changed = &next, info.ModTime()
		}
	}
	if c.loaded != nil {
		return c.loaded, nil
	}
	return nil, err
}

func (c *certificate) load() (tls.Certificate, error) {
	cert, err := setting.ReadFile(c.cert)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := setting.ReadFile(c.key)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair([]byte(cert), []byte(key))
}
