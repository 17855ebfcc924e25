package testdisk

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// Image is an in-memory copy of the files below a directory, like the snapshot of a volume.
type Image struct {
	dirs  []string
	files []imageFile
}

// imageFile omits the trailing zeros of a file, because most files of a store are preallocated.
type imageFile struct {
	name string
	size int64
	data []byte
}

// TakeImage copies a directory. Nothing may write to it meanwhile.
func TakeImage(dir string) (*Image, error) {
	image := new(Image)
	err := filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			image.dirs = append(image.dirs, name)
			return nil
		}
		return image.addFile(name)
	})
	return image, err
}

func (i *Image) addFile(name string) (err error) {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	end, err := durablefs.EndOfData(f, info.Size())
	if err != nil {
		return err
	}
	data := make([]byte, end)
	if _, err := f.ReadAt(data, 0); err != nil {
		return err
	}
	i.files = append(i.files, imageFile{name: name, size: info.Size(), data: data})
	return nil
}

// Restore recreates the directory at its original path. The caller must have removed it.
func (i *Image) Restore() error {
	for _, dir := range i.dirs {
		if err := os.Mkdir(dir, 0o700); err != nil {
			return err
		}
	}
	for _, f := range i.files {
		if err := os.WriteFile(f.name, f.data, 0o600); err != nil {
			return err
		}
		if err := os.Truncate(f.name, f.size); err != nil {
			return err
		}
	}
	return nil
}
