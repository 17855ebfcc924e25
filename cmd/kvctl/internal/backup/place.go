package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/atomicfile"
	"github.com/skshohagmiah/clusterkit/internal/notation"
)

// Place is where the files of a backup are.
type Place interface {
	// create stores what write writes. If write fails, the file stays as it was.
	create(ctx context.Context, name string, write func(io.Writer) error) error
	// open returns an error that matches fs.ErrNotExist if there is no such file.
	open(ctx context.Context, name string) (io.ReadCloser, error)
	String() string
}

// PlaceAt returns a directory, or a part of a bucket if the name is like s3://bucket/prefix.
// The environment variables of AWS's tools give the credentials, AWS_REGION and AWS_ENDPOINT_URL.
func PlaceAt(name string, getenv func(string) string) (Place, error) {
	rest, isBucket := strings.CutPrefix(name, "s3://")
	if !isBucket {
		return directoryAt(name)
	}
	b := bucket{}
	b.name, b.prefix, _ = strings.Cut(rest, "/")
	if b.name == "" {
		return nil, fmt.Errorf("%q names no bucket: write s3://BUCKET/PREFIX", name)
	}
	endpoint := getenv("AWS_ENDPOINT_URL")
	if endpoint == "" {
		endpoint = "https://s3.amazonaws.com"
	}
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" {
		return nil, fmt.Errorf("AWS_ENDPOINT_URL is %q: use a URL, like https://s3.example.org", endpoint)
	}
	b.client, err = minio.New(u.Host, &minio.Options{
		Creds:  credentials.NewChainCredentials([]credentials.Provider{&credentials.EnvAWS{}, &credentials.FileAWSCredentials{}, &credentials.IAM{}}),
		Secure: u.Scheme == "https",
		Region: getenv("AWS_REGION"),
	})
	return b, err
}

// Misplaced returns the local directory with this name, if it has a backup. Earlier releases
// wrote to such a directory when the name was one that [PlaceAt] refuses, such as gs://bucket.
func Misplaced(name string) (Place, bool) {
	if _, err := os.Stat(filepath.Join(name, manifestName)); err != nil || notation.CheckPath(name) == nil || strings.HasPrefix(name, "s3://") {
		return nil, false
	}
	full, err := filepath.Abs(name)
	return directory(full), err == nil
}

type directory string

func directoryAt(name string) (Place, error) {
	if name == "" {
		return nil, errors.New("the name of the backup is empty: use a directory or s3://BUCKET/PREFIX")
	}
	if err := notation.CheckPath(name); err != nil {
		return nil, fmt.Errorf("%q: %w. For a bucket, write s3://BUCKET/PREFIX, and set AWS_ENDPOINT_URL if it is not at AWS", name, err)
	}
	return directory(name), nil
}

func (d directory) String() string { return string(d) }

func (d directory) create(_ context.Context, name string, write func(io.Writer) error) error {
	if err := os.MkdirAll(string(d), 0o700); err != nil {
		return err
	}
	return atomicfile.Write(filepath.Join(string(d), name), write)
}

func (d directory) open(_ context.Context, name string) (io.ReadCloser, error) {
	return os.Open(filepath.Join(string(d), name))
}

type bucket struct {
	client       *minio.Client
	name, prefix string
}

func (b bucket) String() string { return "s3://" + path.Join(b.name, b.prefix) }

// partSize is the amount of memory for an upload, and with 10,000 parts it limits the size of a
// file to 320 GB.
const partSize = 32 << 20

func (b bucket) create(ctx context.Context, name string, write func(io.Writer) error) error {
	r, w := io.Pipe()
	written := make(chan struct{})
	go func() {
		defer close(written)
		_ = w.CloseWithError(write(w)) // nil ends the upload
	}()
	_, err := b.client.PutObject(ctx, b.name, path.Join(b.prefix, name), r, -1, minio.PutObjectOptions{PartSize: partSize})
	_ = r.CloseWithError(err)
	<-written
	if err != nil {
		return fmt.Errorf("write %s/%s: %w", b, name, err)
	}
	return nil
}

func (b bucket) open(ctx context.Context, name string) (io.ReadCloser, error) {
	o, err := b.client.GetObject(ctx, b.name, path.Join(b.prefix, name), minio.GetObjectOptions{})
	if err != nil {
		return nil, err
	}
	if _, err := o.Stat(); err != nil {
		if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
			err = fs.ErrNotExist
		}
		return nil, fmt.Errorf("read %s/%s: %w", b, name, err)
	}
	return o, nil
}
