package replica_test

import (
	"bytes"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// diskImage has the files of a node, by their relative paths.
type diskImage map[string]fileImage

// fileImage is a file without the zeros at its end, which are most of a log or a memtable.
type fileImage struct {
	used []byte
	size int64
	// unreadable makes the file a directory. Permissions would not stop root.
	unreadable bool
}

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readImage(t *testing.T, dir string) diskImage {
	t.Helper()
	image := diskImage{}
	noError(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		f, err := readFile(filepath.Join(dir, name))
		if os.IsNotExist(err) {
			return nil // a running node has renamed it
		}
		image[name] = f
		return err
	}))
	return image
}

func readFile(path string) (fileImage, error) {
	f, err := os.Open(path)
	if err != nil {
		return fileImage{}, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return fileImage{}, err
	}
	end, err := durablefs.EndOfData(f, info.Size())
	if err != nil {
		return fileImage{}, err
	}
	content, err := io.ReadAll(io.LimitReader(f, end))
	return fileImage{used: bytes.TrimRight(content, "\x00"), size: info.Size()}, err
}

func (image diskImage) writeTo(t *testing.T, dir string) {
	t.Helper()
	for name, f := range image {
		path := filepath.Join(dir, name)
		noError(t, os.RemoveAll(path))
		if f.unreadable {
			noError(t, os.MkdirAll(path, 0o700))
			continue
		}
		noError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		noError(t, os.WriteFile(path, f.used, 0o600))
		noError(t, os.Truncate(path, f.size))
	}
}

// matching returns the files that match a pattern, or lie in a directory that does.
func (image diskImage) matching(pattern string) diskImage {
	found := diskImage{}
	for name, f := range image {
		for path := name; path != "."; path = filepath.Dir(path) {
			if ok, _ := filepath.Match(pattern, path); ok {
				found[name] = f
			}
		}
	}
	return found
}

func (image diskImage) names() []string { return slices.Sorted(maps.Keys(image)) }

// fileDamage changes a file. The function may change f.used in place. A nil function removes the file.
type fileDamage struct {
	name   string
	change func(f *fileImage, random *rand.Rand)
}

var fileDamages = []fileDamage{
	{"missing", nil},
	{"unreadable", func(f *fileImage, _ *rand.Rand) { f.unreadable = true }},
	{"emptied", func(f *fileImage, _ *rand.Rand) { *f = fileImage{} }},
	{"truncated", func(f *fileImage, random *rand.Rand) {
		f.used = f.used[:random.IntN(len(f.used)+1)]
		f.size = int64(len(f.used))
	}},
	{"zeroed", func(f *fileImage, _ *rand.Rand) { f.used = nil }},
	{"zeroed at the end", func(f *fileImage, random *rand.Rand) { f.used = f.used[:random.IntN(len(f.used)+1)] }},
	{"zeroed in some sectors", func(f *fileImage, random *rand.Rand) { clear(someSectors(f.used, random)) }},
	{"overwritten", func(f *fileImage, random *rand.Rand) { randomize(f.used, random) }},
	{"overwritten in some sectors", func(f *fileImage, random *rand.Rand) { randomize(someSectors(f.used, random), random) }},
	{"flipped in one bit", func(f *fileImage, random *rand.Rand) {
		if len(f.used) > 0 {
			f.used[random.IntN(len(f.used))] ^= 1 << random.IntN(8)
		}
	}},
	{"flipped in each sector", func(f *fileImage, random *rand.Rand) {
		for at := random.IntN(32); at < len(f.used); at += durablefs.Sector {
			f.used[at] ^= 1
		}
	}},
}

func someSectors(b []byte, random *rand.Rand) []byte {
	from := random.IntN(len(b)/durablefs.Sector+1) * durablefs.Sector
	return b[from:min(len(b), from+(1+random.IntN(8))*durablefs.Sector)]
}

func randomize(b []byte, random *rand.Rand) {
	for i := range b {
		b[i] = byte(random.Uint32())
	}
}

// damaged returns a copy of the image in which the victims have the damage.
func (image diskImage) damaged(victims diskImage, damage fileDamage, random *rand.Rand) diskImage {
	result := maps.Clone(image)
	for _, name := range victims.names() {
		if damage.change == nil {
			delete(result, name)
			continue
		}
		f := image[name]
		f.used = bytes.Clone(f.used)
		damage.change(&f, random)
		result[name] = f
	}
	return result
}
