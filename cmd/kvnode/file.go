package main

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/skshohagmiah/clusterkit/internal/base/durable"
)

// createFile durably creates a file that only this user can read. publish gives the complete
// file its name: [os.Rename] replaces an existing file, and [os.Link] fails for one.
func createFile(name, content string, publish func(from, to string) error) error {
	dir := filepath.Dir(name)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	unfinished, err := os.CreateTemp(dir, filepath.Base(name))
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(unfinished.Name()) }() // what is left does no harm
	_, err = unfinished.WriteString(content)
	if err = errors.Join(err, unfinished.Sync(), unfinished.Close()); err != nil {
		return err
	}
	if err := publish(unfinished.Name(), name); err != nil {
		return err
	}
	return durable.OS.SyncDir(dir)
}
