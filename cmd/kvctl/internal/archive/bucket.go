package archive

import (
	"context"
	"fmt"
	"io"
	"path"
	"strings"
)

type bucket struct {
	client       *S3Client
	name, prefix string
}

func bucketAt(url string, getenv func(string) string, dial DialFunc) (b bucket, err error) {
	b.name, b.prefix, _ = strings.Cut(strings.TrimPrefix(url, "s3://"), "/")
	if b.name == "" {
		return b, fmt.Errorf("%q has no bucket name: use s3://BUCKET/PREFIX", url)
	}
	b.client, err = NewS3Client(getenv, dial)
	return b, err
}

func (b bucket) String() string { return "s3://" + path.Join(b.name, b.prefix) }

func (b bucket) key(name string) string { return path.Join(b.prefix, name) }

func (b bucket) create(ctx context.Context, name string, write func(io.Writer) error) error {
	if err := b.client.Put(ctx, b.name, b.key(name), write); err != nil {
		return fmt.Errorf("write %s/%s: %w", b, name, err)
	}
	return nil
}

func (b bucket) open(ctx context.Context, name string) (io.ReadCloser, error) {
	return b.client.Get(ctx, b.name, b.key(name))
}

func (b bucket) remove(ctx context.Context, name string) error {
	return b.client.Delete(ctx, b.name, b.key(name))
}

func (b bucket) list(ctx context.Context, folder string) ([]string, error) {
	return b.client.List(ctx, b.name, b.key(folder)+"/")
}

// removeFolder sends a request for each file, because Google Cloud Storage cannot delete several at once.
func (b bucket) removeFolder(ctx context.Context, folder string) error {
	names, err := b.list(ctx, folder)
	for _, name := range names {
		if err := b.remove(ctx, path.Join(folder, name)); err != nil {
			return err
		}
	}
	return err
}

// probeName is the file with which [bucket.createIfMissing] tries its rights.
const probeName = "access-check"

// createIfMissing stores a file for which open has returned [ErrMissingOrDenied], unless it exists.
// Not all services obey a conditional write. So it first shows that it could read an existing file.
func (b bucket) createIfMissing(ctx context.Context, name string, content []byte) error {
	if err := b.create(ctx, probeName, writing([]byte("kvctl has checked that it can read this place.\n"))); err != nil {
		return err
	}
	err := checkExists(ctx, b, probeName)
	_ = b.remove(ctx, probeName) // a policy may forbid that, and the file does no harm
	if err != nil {
		return fmt.Errorf("%s may already contain a backup, so kvctl needs read access to it: %w", b, err)
	}
	if err := b.client.PutIfMissing(ctx, b.name, b.key(name), content); err != nil {
		return fmt.Errorf("write %s/%s: %w", b, name, err)
	}
	return nil
}
