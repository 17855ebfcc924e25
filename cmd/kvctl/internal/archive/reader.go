package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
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

// checkExists returns an error unless a file can be opened.
func checkExists(ctx context.Context, in Place, name string) error {
	_, err := readAll(ctx, in, name, 0)
	return err
}
