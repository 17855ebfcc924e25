package archive

import (
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	_ "golang.org/x/crypto/x509roots/fallback" // for systems without root certificates, such as the image

	"github.com/skshohagmiah/clusterkit/internal/cli"
)

// The files s3*.go connect to S3, or to a service with its interface, with the settings of AWS's tools.

// S3Client reads and writes objects.
type S3Client struct {
	minio *minio.Core
	// path is the path of the endpoint, or "".
	path string
	// connected is set once a dial has succeeded.
	connected atomic.Bool

	mu sync.Mutex
	// changed has the times of the latest writes and deletions, by key.
	changed map[string]time.Time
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
	c := &S3Client{path: endpoint.Path, changed: map[string]time.Time{}}
	transport.DialContext = c.withTimeouts(dial)
	source, err := chooseSource(getenv, s)
	if err != nil {
		return nil, err
	}
	source.client = &http.Client{Transport: transport}
	options := &minio.Options{Creds: credentials.New(source), Secure: secure, Region: s.region.text, Transport: transport}
	options.MaxRetries = 1 // it counts the first attempt: see [S3Client.retry]
	if endpoint.Path != "" {
		options.BucketLookup = minio.BucketLookupPath
		options.Transport = pathTransport{path: endpoint.Path, credentials: options.Creds, next: transport}
	}
	if c.minio, err = minio.NewCore(endpoint.Host, options); err != nil {
		return nil, err
	}
	return c, nil
}

// dialTimeout is the limit of minio-go's own dialer.
const dialTimeout = 30 * time.Second

func (c *S3Client) withTimeouts(dial DialFunc) DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, dialTimeout)
		defer cancel()
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		c.connected.Store(true)
		if socket, ok := conn.(syscall.Conn); ok {
			limitUnsent(socket)
		}
		return watchedConn{conn}, nil
	}
}

// stallTimeout is how long a connection may move no data before it counts as broken.
const stallTimeout = time.Minute

// watchedConn fails after stallTimeout without progress. A write also extends the deadline for
// reading, because net/http already waits for the response during an upload.
type watchedConn struct{ net.Conn }

func (c watchedConn) Read(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(stallTimeout))
	return c.Conn.Read(p)
}

func (c watchedConn) Write(p []byte) (int, error) {
	deadline := time.Now().Add(stallTimeout)
	_ = c.SetDeadline(deadline)
	n, err := c.Conn.Write(p)
	if err != nil && time.Until(deadline) <= 0 { // the reader may have closed the connection first
		err = fmt.Errorf("it has accepted no data for %v: %w", stallTimeout, os.ErrDeadlineExceeded)
	}
	return n, err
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
