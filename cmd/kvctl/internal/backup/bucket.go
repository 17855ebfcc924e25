package backup

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"

	"github.com/minio/minio-go/v7"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/s3"
)

type bucket struct {
	client       *minio.Client
	name, prefix string
}

func bucketAt(url string, getenv func(string) string) (b bucket, err error) {
	b.name, b.prefix, _ = strings.Cut(strings.TrimPrefix(url, "s3://"), "/")
	if b.name == "" {
		return b, fmt.Errorf("%q names no bucket: write s3://BUCKET/PREFIX", url)
	}
	b.client, err = s3.NewClient(getenv)
	return b, err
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

func (b bucket) remove(ctx context.Context, name string) error {
	return b.client.RemoveObject(ctx, b.name, path.Join(b.prefix, name), minio.RemoveObjectOptions{})
}
