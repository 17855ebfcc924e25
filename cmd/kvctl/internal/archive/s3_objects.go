package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"
)

// ErrMissingOrDenied is returned when the service denies a download. S3 also does that for a
// missing object, unless the user may list the bucket.
var ErrMissingOrDenied = errors.New("access is denied: the credentials lack s3:GetObject, or the file is missing and they lack s3:ListBucket")

// PutIfMissing stores an object unless it exists, and returns nil in both cases. A service without
// conditional writes replaces the object.
func (c *S3Client) PutIfMissing(ctx context.Context, bucket, key string, content []byte) error {
	var conditional minio.PutObjectOptions
	conditional.SetMatchETagExcept("*")
	err := c.putWhole(ctx, bucket, key, content, conditional)
	switch response := minio.ToErrorResponse(err); {
	case response.StatusCode == http.StatusPreconditionFailed:
		return nil
	case response.StatusCode == http.StatusNotImplemented, response.Code == minio.NotImplemented:
		return c.putWhole(ctx, bucket, key, content, minio.PutObjectOptions{})
	default:
		return err
	}
}

// Get returns the content of an object, and resumes the download when it breaks. The error matches
// [fs.ErrNotExist] or [ErrMissingOrDenied] if there is no such object.
func (c *S3Client) Get(ctx context.Context, bucket, key string) (io.ReadCloser, error) {
	d := &download{ctx: ctx}
	d.request = func(options minio.GetObjectOptions) (body io.ReadCloser, object minio.ObjectInfo, header http.Header, err error) {
		err = c.retry(ctx, func() error {
			body, object, header, err = c.minio.GetObject(ctx, bucket, key, options)
			return err
		})
		return body, object, header, err
	}
	if err := d.connect(); err != nil {
		return nil, c.explain(err)
	}
	return d, nil
}

// explain translates the error of a download that did not begin.
func (c *S3Client) explain(err error) error {
	switch minio.ToErrorResponse(err).Code {
	case minio.NoSuchKey:
		err = fs.ErrNotExist
	case minio.AccessDenied:
		err = ErrMissingOrDenied
	case minio.NoSuchBucket:
	default:
		return err
	}
	if c.path != "" {
		return fmt.Errorf("%w (releases up to 0.2.0 ignored the path of the endpoint: to read their backups, remove %q from it)", err, c.path)
	}
	return err
}

// Delete deletes an object.
func (c *S3Client) Delete(ctx context.Context, bucket, key string) error {
	return c.change(ctx, key, func() error {
		err := c.minio.RemoveObject(ctx, bucket, key, minio.RemoveObjectOptions{})
		if minio.ToErrorResponse(err).Code == minio.NoSuchKey {
			return nil // Google reports that, also to the retry of a request that has succeeded
		}
		return err
	})
}

// List returns the keys of the objects with a prefix, without that prefix.
func (c *S3Client) List(ctx context.Context, bucket, prefix string) (names []string, err error) {
	err = c.retry(ctx, func() error {
		names = nil
		for object := range c.minio.ListObjectsIter(ctx, bucket, minio.ListObjectsOptions{Prefix: prefix, Recursive: true}) {
			if object.Err != nil {
				return object.Err
			}
			names = append(names, strings.TrimPrefix(object.Key, prefix))
		}
		return ctx.Err() // the listing ends without an error then
	})
	return names, err
}
