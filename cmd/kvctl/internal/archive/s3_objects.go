package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// ErrMissingOrDenied is returned when the service denies a download. S3 also does that for a
// missing object, unless the user may list the bucket.
var ErrMissingOrDenied = errors.New("access is denied: the credentials lack s3:GetObject, or the file is missing and they lack s3:ListBucket")

// partSize is the amount of memory for an upload, and with 10,000 parts it limits the size of an
// object to 320 GB.
const partSize = 32 << 20

// uploadOptions protect each request with Content-MD5, which buckets with Object Lock demand. That
// header is signed, so the body needs no signature, which [pathTransport] could not renew.
func uploadOptions() minio.PutObjectOptions {
	return minio.PutObjectOptions{PartSize: partSize, SendContentMd5: true, DisableContentSha256: true}
}

// Put stores what write writes. If write fails, the object stays as it was.
func (c *S3Client) Put(ctx context.Context, bucket, key string, write func(io.Writer) error) error {
	r, w := io.Pipe()
	written := make(chan struct{})
	go func() {
		defer close(written)
		err := write(w)
		if err != nil {
			err = fmt.Errorf("%w", err) // minio-go takes a bare io.ErrUnexpectedEOF for the end of the data
		}
		_ = w.CloseWithError(err) // nil ends the upload
	}()
	options := uploadOptions()
	if s3utils.IsGoogleEndpoint(*c.minio.EndpointURL()) {
		options.SendContentMd5 = false // minio-go uploads to Google in one request, whose sum is not known before
	}
	_, err := c.minio.PutObject(ctx, bucket, key, r, -1, options)
	_ = r.CloseWithError(err)
	<-written
	return err
}

// PutIfMissing stores an object unless it exists, and returns nil in both cases. A service without
// conditional writes replaces the object.
func (c *S3Client) PutIfMissing(ctx context.Context, bucket, key string, content []byte) error {
	put := func(options minio.PutObjectOptions) error {
		_, err := c.minio.PutObject(ctx, bucket, key, bytes.NewReader(content), int64(len(content)), options)
		return err
	}
	conditional := uploadOptions()
	conditional.SetMatchETagExcept("*")
	err := put(conditional)
	switch minio.ToErrorResponse(err).StatusCode {
	case http.StatusPreconditionFailed:
		return nil
	case http.StatusNotImplemented:
		return put(uploadOptions())
	default:
		return err
	}
}

// Get returns the content of an object, and resumes the download when it breaks. The error matches
// [fs.ErrNotExist] or [ErrMissingOrDenied] if there is no such object.
func (c *S3Client) Get(ctx context.Context, bucket, key string) (io.ReadCloser, error) {
	d := &download{ctx: ctx, request: func(ctx context.Context, options minio.GetObjectOptions) (io.ReadCloser, minio.ObjectInfo, http.Header, error) {
		return minio.Core{Client: c.minio}.GetObject(ctx, bucket, key, options)
	}}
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
	return c.minio.RemoveObject(ctx, bucket, key, minio.RemoveObjectOptions{})
}
