package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// downloadAttempts is how many answers in a row may break before their first byte.
const downloadAttempts = 5

// downloadBackoff is the delay before a broken download is resumed. The first retry has none.
var downloadBackoff = sleep.Backoff{Min: 200 * time.Millisecond, Max: time.Second}

// download reads an object. When an answer breaks, it asks for the rest.
type download struct {
	ctx context.Context
	// request sends a GET. It retries until the header of an answer arrives.
	request func(minio.GetObjectOptions) (io.ReadCloser, minio.ObjectInfo, http.Header, error)

	// object is from the first answer, and offset counts the bytes that Read has returned.
	object minio.ObjectInfo
	offset int64

	// body is the current answer.
	body io.ReadCloser
	// skip counts the next bytes of body that Read has returned before.
	skip int64
}

// connect asks for the object from the offset on.
func (d *download) connect() error {
	var options minio.GetObjectOptions
	if d.offset > 0 {
		options.Set("Range", fmt.Sprintf("bytes=%d-", d.offset))
	}
	body, object, header, err := d.request(options)
	if err != nil {
		return err
	}
	d.body = body
	d.skip = 0
	switch {
	case d.offset == 0:
		d.object = object
	case object.ETag != d.object.ETag:
		return errors.New("it was replaced during the download: rerun the command")
	case header.Get("Content-Range") == "": // the service has ignored the range
		d.skip = d.offset
	}
	return nil
}

// Read must not be called again after an error. Its errors wrap no cause, because that may be [io.EOF].
func (d *download) Read(p []byte) (int, error) {
	var delay time.Duration
	for attempt := 1; ; attempt++ {
		n, err := d.readAnswer(p)
		d.offset += int64(n)
		switch {
		case n > 0 || err == nil:
			return n, nil // the body repeats its error
		case d.offset == d.object.Size, d.object.Size < 0 && errors.Is(err, io.EOF):
			return 0, io.EOF
		case attempt == downloadAttempts:
			return 0, fmt.Errorf("the download was interrupted %d times after %d bytes: %s: check the network, and rerun the command", attempt, d.offset, err.Error())
		}
		_ = d.Close()
		if err := sleep.For(d.ctx, delay); err != nil {
			return 0, err
		}
		delay = downloadBackoff.Next(delay)
		if err := d.connect(); err != nil {
			return 0, fmt.Errorf("the download was interrupted after %d bytes, and could not be resumed: %s", d.offset, err.Error())
		}
	}
}

// readAnswer reads the next new bytes of the current answer.
func (d *download) readAnswer(p []byte) (int, error) {
	for d.skip > 0 {
		n, err := d.body.Read(p[:min(int64(len(p)), d.skip)])
		d.skip -= int64(n)
		if err != nil {
			return 0, err
		}
	}
	return d.body.Read(p)
}

func (d *download) Close() error { return d.body.Close() }
