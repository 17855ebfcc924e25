package archive

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"github.com/minio/minio-go/v7"
)

const object = "0123456789"

// answer describes the answer to one GET.
type answer struct {
	// bytes is the length of the body before it breaks.
	bytes        int
	ignoresRange bool
	etag         string
}

// downloadFrom reads the object from a service that gives these answers, and repeats the last one.
func downloadFrom(t *testing.T, answers []answer) (string, error) {
	d := &download{ctx: t.Context()}
	d.request = func(options minio.GetObjectOptions) (io.ReadCloser, minio.ObjectInfo, http.Header, error) {
		a := answers[0]
		if len(answers) > 1 {
			answers = answers[1:]
		}
		rest := object
		header := http.Header{}
		var from int
		if _, err := fmt.Sscanf(options.Header().Get("Range"), "bytes=%d-", &from); err == nil && !a.ignoresRange {
			rest = object[from:]
			header.Set("Content-Range", fmt.Sprintf("bytes %d-9/10", from))
		}
		end := iotest.ErrReader(io.ErrUnexpectedEOF)
		body := io.MultiReader(io.LimitReader(strings.NewReader(rest), int64(a.bytes)), end)
		return io.NopCloser(body), minio.ObjectInfo{Size: int64(len(rest)), ETag: a.etag}, header, nil
	}
	if err := d.connect(); err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	content, err := io.ReadAll(d)
	return string(content), err
}

func TestDownloadGoesOnWhileItMakesProgress(t *testing.T) {
	for name, answers := range map[string][]answer{
		"each answer has one byte": {{bytes: 1}},
		"some answers have none":   {{}, {}, {bytes: 3}, {}, {}, {}, {bytes: 10}},
		"ranges are ignored":       {{bytes: 5}, {bytes: 2, ignoresRange: true}, {bytes: 10, ignoresRange: true}},
	} {
		synctest.Test(t, func(t *testing.T) {
			if got, err := downloadFrom(t, answers); got != object || err != nil {
				t.Errorf("%s: %q, %v", name, got, err)
			}
		})
	}
}

func TestDownloadEndsWithItsReason(t *testing.T) {
	for want, answers := range map[string][]answer{
		"interrupted 5 times after 3 bytes": {{bytes: 3}, {}},
		"interrupted 5 times after 4 bytes": {{bytes: 4, ignoresRange: true}},
		"was replaced":                      {{bytes: 3, etag: "old"}, {bytes: 10, etag: "new"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			if _, err := downloadFrom(t, answers); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
		})
	}
}
