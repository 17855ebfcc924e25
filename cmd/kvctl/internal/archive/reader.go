package archive

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/cli"
)

// fileReader reads a file of a place. It keeps a failure of the disk or the network, because a
// decoder reports that like damage.
type fileReader struct {
	content io.ReadCloser
	place   Place
	name    string
	failure error
}

func openFile(ctx context.Context, from Place, name string) (*fileReader, error) {
	content, err := from.open(ctx, name)
	if err != nil {
		return nil, cannotRead(from, name, err)
	}
	return &fileReader{content: content, place: from, name: name}, nil
}

func (f *fileReader) Read(p []byte) (int, error) {
	if f.failure != nil {
		return 0, f.failure
	}
	n, err := f.content.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		f.failure = cannotRead(f.place, f.name, err)
		return n, f.failure
	}
	return n, err
}

func (f *fileReader) close() { _ = f.content.Close() }

func cannotRead(from Place, name string, cause error) error {
	return fmt.Errorf("cannot read %s in %s: %w", name, from, cause)
}

// readAll returns a file, or its first limit bytes.
func readAll(ctx context.Context, from Place, name string, limit int64) ([]byte, error) {
	file, err := openFile(ctx, from, name)
	if err != nil {
		return nil, err
	}
	defer file.close()
	return io.ReadAll(io.LimitReader(file, limit))
}

// readJSON decodes a file of at most limit bytes, if it has the checksum.
func readJSON(ctx context.Context, from Place, name, sum string, limit int64, to any) error {
	content, err := readAll(ctx, from, name, limit)
	if err != nil {
		return err
	}
	// An editor or a transfer as text may have changed the encoding and the ends of lines.
	content = []byte(strings.TrimSpace(cli.LenientText(content)))
	if found := checksum(content); found != sum {
		return fmt.Errorf("%s in %s is corrupted: it has the checksum %s, and the manifest says %s", name, from, found, sum)
	}
	return json.Unmarshal(content, to)
}

// checkExists returns an error unless a file can be opened.
func checkExists(ctx context.Context, in Place, name string) error {
	_, err := readAll(ctx, in, name, 0)
	return err
}
