// Package s3 connects to S3, or to a service with its interface, with the settings of AWS's tools.
package s3

import (
	"crypto/x509"
	"fmt"
	"net/http"
	"net/url"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	_ "golang.org/x/crypto/x509roots/fallback" // for systems without root certificates, such as the image

	"github.com/skshohagmiah/clusterkit/internal/setting"
)

// NewClient returns a client with the settings in the environment and in the profile. It sends no
// request.
func NewClient(getenv func(string) string) (*minio.Client, error) {
	s, err := readSettings(getenv)
	if err != nil {
		return nil, err
	}
	u, err := url.Parse(s.endpoint.text)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, fmt.Errorf("%s is %q: use a URL, like https://s3.example.org", s.endpoint.source, s.endpoint.text)
	}
	secure := u.Scheme == "https"
	transport, err := minio.DefaultTransport(secure)
	if err == nil && secure && s.bundle.text != "" {
		err = trust(transport, s.bundle)
	}
	if err != nil {
		return nil, err
	}
	providers := []credentials.Provider{&credentials.EnvAWS{}, &credentials.FileAWSCredentials{}}
	if s.roles {
		providers = append(providers, &credentials.IAM{})
	}
	return minio.New(u.Host, &minio.Options{Creds: credentials.NewChainCredentials(providers), Secure: secure, Region: s.region.text, Transport: transport})
}

// trust replaces the root certificates with those in a file.
func trust(t *http.Transport, bundle value) error {
	certificates, err := setting.ReadFile(bundle.text)
	if err != nil {
		return fmt.Errorf("%s: %w", bundle.source, err)
	}
	t.TLSClientConfig.RootCAs = x509.NewCertPool()
	if !t.TLSClientConfig.RootCAs.AppendCertsFromPEM([]byte(certificates)) {
		return fmt.Errorf("%s: %q has no certificate: name a file in PEM format", bundle.source, bundle.text)
	}
	return nil
}
