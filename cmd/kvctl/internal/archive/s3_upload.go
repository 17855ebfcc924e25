package archive

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"io"
	"maps"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	// partSize is the amount of memory for an upload, and with 10,000 parts it limits an object to 320 GB.
	// R2 demands that all parts but the last have one size.
	partSize = 32 << 20
	// writeInterval is how often Google Cloud Storage and R2 let a client write or delete one object.
	writeInterval = time.Second
	// cleanupTimeout limits the last request of a command that has failed or was interrupted.
	cleanupTimeout = 10 * time.Second
)

// Put stores what write writes. If write fails, the object stays as it was.
func (c *S3Client) Put(ctx context.Context, bucket, key string, write func(io.Writer) error) error {
	u := &upload{ctx: ctx, client: c, bucket: bucket, key: key}
	err := write(u)
	if err == nil {
		err = u.finish()
	}
	if err != nil && u.id != "" {
		cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
		defer cancel()
		_ = c.retry(cleanup, func() error { return c.minio.AbortMultipartUpload(cleanup, bucket, key, u.id) }) // a policy may forbid that
	}
	return err
}

// upload writes an object. It keeps one part in memory, so that each request can be retried.
type upload struct {
	ctx         context.Context
	client      *S3Client
	bucket, key string
	// id is that of the multipart upload, which begins when the object exceeds one part.
	id     string
	parts  []minio.CompletePart
	buffer []byte
}

func (u *upload) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		if len(u.buffer) == partSize {
			if err := u.sendPart(); err != nil {
				return 0, err
			}
		}
		n := min(len(rest), partSize-len(u.buffer))
		u.buffer = append(u.buffer, rest[:n]...)
		rest = rest[n:]
	}
	return len(p), nil
}

// sendPart empties the buffer.
func (u *upload) sendPart() error {
	number := len(u.parts) + 1
	options := minio.PutObjectPartOptions{Md5Base64: contentMD5(u.buffer), DisableContentSha256: true}
	return u.client.retry(u.ctx, func() (err error) {
		if u.id == "" {
			if u.id, err = u.client.minio.NewMultipartUpload(u.ctx, u.bucket, u.key, minio.PutObjectOptions{}); err != nil {
				return err
			}
		}
		part, err := u.client.minio.PutObjectPart(u.ctx, u.bucket, u.key, u.id, number, bytes.NewReader(u.buffer), int64(len(u.buffer)), options)
		if err != nil {
			return err
		}
		u.parts = append(u.parts, minio.CompletePart{PartNumber: number, ETag: part.ETag})
		u.buffer = u.buffer[:0]
		return nil
	})
}

// finish sends the rest, and creates the object.
func (u *upload) finish() error {
	c := u.client
	if u.id == "" {
		return c.putWhole(u.ctx, u.bucket, u.key, u.buffer, minio.PutObjectOptions{})
	}
	size := int64(len(u.parts))*partSize + int64(len(u.buffer))
	if err := u.sendPart(); err != nil {
		return err
	}
	return c.change(u.ctx, u.key, func() error {
		_, err := c.minio.CompleteMultipartUpload(u.ctx, u.bucket, u.key, u.id, u.parts, minio.PutObjectOptions{})
		if minio.ToErrorResponse(err).Code != minio.NoSuchUpload {
			return err
		}
		// An earlier attempt may have succeeded without a response.
		object, statErr := c.minio.StatObject(u.ctx, u.bucket, u.key, minio.StatObjectOptions{})
		if isTransient(statErr) || object.Size == size {
			return statErr
		}
		return err
	})
}

// putWhole stores an object with one request.
func (c *S3Client) putWhole(ctx context.Context, bucket, key string, content []byte, options minio.PutObjectOptions) error {
	options.DisableContentSha256 = true
	return c.change(ctx, key, func() error {
		_, err := c.minio.PutObject(ctx, bucket, key, bytes.NewReader(content), int64(len(content)), contentMD5(content), "", options)
		return err
	})
}

// contentMD5 returns the checksum of a request, which buckets with Object Lock demand. Its header is
// signed, so the body needs no signature, which [pathTransport] could not renew.
func contentMD5(body []byte) string {
	sum := md5.Sum(body)
	return base64.StdEncoding.EncodeToString(sum[:])
}

// change sends a request that writes or deletes an object, after the object's cooldown.
func (c *S3Client) change(ctx context.Context, key string, request func() error) error {
	if err := sleep.For(ctx, c.cooldown(key)); err != nil {
		return err
	}
	err := c.retry(ctx, request)
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.changed, func(_ string, at time.Time) bool { return time.Since(at) >= writeInterval })
	c.changed[key] = time.Now()
	return err
}

// cooldown returns how long the next change of an object has to wait.
func (c *S3Client) cooldown(key string) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return max(time.Until(c.changed[key].Add(writeInterval)), 0)
}
