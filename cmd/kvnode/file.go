package main

import (
	"io"
	"os"
	"path/filepath"
)

// saveFile writes a file that only this user can read, and creates its directory. save is
// ReplaceFile or CreateFile of package durablefs.
func saveFile(name, content string, save func(string, func(io.Writer) error) error) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	return save(name, func(w io.Writer) error {
		_, err := io.WriteString(w, content)
		return err
	})
}
