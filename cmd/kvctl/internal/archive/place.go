package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/cli"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// Place is where the files of a backup are.
type Place interface {
	// create stores what write writes. If write fails, the file stays as it was.
	create(ctx context.Context, name string, write func(io.Writer) error) error
	// open returns an error that matches fs.ErrNotExist if there is no such file.
	open(ctx context.Context, name string) (io.ReadCloser, error)
	remove(ctx context.Context, name string) error
	String() string
}

// Destination is a [Place] whose files may be in folders, with names like folder/file.
type Destination interface {
	Place
	// list returns the names of the files in a folder, without that of the folder.
	list(ctx context.Context, folder string) ([]string, error)
	// removeFolder deletes a folder with its files. It returns nil if there is none.
	removeFolder(ctx context.Context, folder string) error
}

// writing returns the argument of [Place.create] for a file with this content.
func writing(content []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	}
}

// PlaceAt returns a directory, or a part of a bucket if the name is like s3://bucket/prefix.
func PlaceAt(name string, getenv func(string) string, dial DialFunc) (Destination, error) {
	if strings.HasPrefix(name, "s3://") {
		return bucketAt(name, getenv, dial)
	}
	return directoryAt(name)
}

// Misplaced returns the local directory with this name, if it has a backup. Earlier releases
// wrote to such a directory when the name was one that [PlaceAt] refuses, such as gs://bucket.
func Misplaced(name string) (Place, bool) {
	if _, err := directoryAt(name); err == nil || name == "" || strings.HasPrefix(name, "s3://") {
		return nil, false
	}
	if _, err := os.Stat(filepath.Join(name, manifestName)); err != nil {
		return nil, false
	}
	full, err := filepath.Abs(name)
	return directory(full), err == nil
}

// streamName matches the names of standard input and output, and those that a shell gives to a pipe.
var streamName = regexp.MustCompile(`^(-|/dev/(stdin|stdout|stderr|null|tty)|/(dev|proc/self)/fd/\d+)/*$`)

type directory string

func directoryAt(name string) (Destination, error) {
	if strings.TrimSpace(name) == "" {
		return nil, errors.New("the name of the backup is empty: use a directory or s3://BUCKET/PREFIX")
	}
	if streamName.MatchString(name) {
		return nil, fmt.Errorf("%q names a stream, but a backup has several files: use a directory or s3://BUCKET/PREFIX, "+
			"or kvctl export and kvctl import for a pipe. For a directory named -, write ./-", name)
	}
	if err := cli.CheckPath(name); err != nil {
		return nil, fmt.Errorf("%q: %w. For a bucket, write s3://BUCKET/PREFIX, and set AWS_ENDPOINT_URL if it is not at AWS", name, err)
	}
	return directory(name), nil
}

func (d directory) String() string { return string(d) }

func (d directory) create(_ context.Context, name string, write func(io.Writer) error) error {
	if err := d.makeFolder(path.Dir(name)); err != nil {
		return err
	}
	return durablefs.ReplaceFile(filepath.Join(string(d), name), write)
}

// makeFolder creates the directory itself for ".". For any other folder the directory must exist: if it has
// gone, such as with its mount, a new one would take files that the backup never finds again.
func (d directory) makeFolder(folder string) error {
	if folder == "." {
		return os.MkdirAll(string(d), 0o700)
	}
	if err := os.Mkdir(filepath.Join(string(d), folder), 0o700); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

func (d directory) list(_ context.Context, folder string) (names []string, err error) {
	entries, err := os.ReadDir(filepath.Join(string(d), folder))
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, err
}

func (d directory) removeFolder(_ context.Context, folder string) error {
	return os.RemoveAll(filepath.Join(string(d), folder))
}

func (d directory) open(_ context.Context, name string) (io.ReadCloser, error) {
	return os.Open(filepath.Join(string(d), name))
}

func (d directory) remove(_ context.Context, name string) error {
	return os.Remove(filepath.Join(string(d), name))
}
