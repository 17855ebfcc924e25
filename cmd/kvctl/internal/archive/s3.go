package archive

import (
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	_ "golang.org/x/crypto/x509roots/fallback" // for systems without root certificates, such as the image

	"github.com/skshohagmiah/clusterkit/internal/cli"
)

// The files s3*.go connect to S3, or to a service with its interface, with the settings of AWS's tools.

// S3Client reads and writes objects.
type S3Client struct {
	minio *minio.Client
	// path is the path of the endpoint, or "".
	path string
}

// DialFunc opens a connection, like [net.Dialer.DialContext].
type DialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// NewS3Client returns a client with the settings in the environment and in the profile. It sends no
// request. dial opens all its connections.
func NewS3Client(getenv func(string) string, dial DialFunc) (*S3Client, error) {
	s, err := readSettings(getenv)
	if err != nil {
		return nil, err
	}
	endpoint, err := parseEndpoint(s.endpoint)
	if err != nil {
		return nil, err
	}
	secure := endpoint.Scheme == "https"
	transport, err := minio.DefaultTransport(secure)
	if err == nil && secure && s.bundle.text != "" {
		err = trust(transport, s.bundle)
	}
	if err != nil {
		return nil, err
	}
	transport.DialContext = withTimeout(dial)
	source, err := chooseSource(getenv, s)
	if err != nil {
		return nil, err
	}
	source.client = &http.Client{Transport: transport}
	options := &minio.Options{Creds: credentials.New(source), Secure: secure, Region: s.region.text, Transport: transport}
	if endpoint.Path != "" {
		options.BucketLookup = minio.BucketLookupPath
		options.Transport = pathTransport{path: endpoint.Path, credentials: options.Creds, next: transport}
	}
	client, err := minio.New(endpoint.Host, options)
	if err != nil {
		return nil, err
	}
	return &S3Client{minio: client, path: endpoint.Path}, nil
}

// dialTimeout is the limit of minio-go's own dialer.
const dialTimeout = 30 * time.Second

func withTimeout(dial DialFunc) DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, dialTimeout)
		defer cancel()
		return dial(ctx, network, address)
	}
}

// trust replaces the root certificates with those in a file.
func trust(t *http.Transport, bundle value) error {
	certificates, err := cli.ReadSettings(bundle.text)
	if err != nil {
		return fmt.Errorf("%s: %w", bundle.source, err)
	}
	t.TLSClientConfig.RootCAs = x509.NewCertPool()
	if !t.TLSClientConfig.RootCAs.AppendCertsFromPEM([]byte(certificates)) {
		return fmt.Errorf("%s: %q has no certificate: specify a file in PEM format", bundle.source, bundle.text)
	}
	return nil
}
