package follower

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"sync"

	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// file has one line for each item. An operator may remove or shorten it while the node runs.
type file struct {
	path string

	mu sync.Mutex
	// lines has the lines in the first size bytes, so that retries and restarts add no duplicates.
	lines map[digest]bool
	size  int64
}

type digest = [sha256.Size]byte

type line struct {
	Partition string          `json:"partition"`
	Key       []byte          `json:"key"`
	Version   appdata.Version `json:"version"`
	Deleted   bool            `json:"deleted,omitempty"`
	Value     []byte          `json:"value"`
}

func (f *file) stat() (size int64, exists bool) {
	info, err := os.Stat(f.path)
	if err != nil {
		return 0, !errors.Is(err, os.ErrNotExist)
	}
	return info.Size(), true
}

// save durably appends those of the items that the file lacks.
func (f *file) save(partitionID string, items []appdata.Item) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	size, exists := f.stat()
	if !exists {
		if err := durablefs.WriteFile(f.path, nil); err != nil { // it syncs the directory
			return err
		}
	}
	opened, err := os.OpenFile(f.path, os.O_RDWR|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	defer func() { _ = opened.Close() }() // the lines are synced
	if f.lines == nil || size != f.size {
		if err := f.load(opened); err != nil {
			return err
		}
	}
	var text []byte
	added := map[digest]bool{}
	for _, item := range items {
		encoded, err := json.Marshal(line{Partition: partitionID, Key: []byte(item.Key), Version: item.Version, Deleted: item.Deleted, Value: item.Value})
		if err != nil {
			return err
		}
		encoded = append(encoded, '\n')
		if sum := sha256.Sum256(encoded); !f.lines[sum] {
			added[sum] = true
			text = append(text, encoded...)
		}
	}
	if err := f.append(opened, text); err != nil {
		return err
	}
	maps.Copy(f.lines, added)
	return nil
}

// load reads the lines, and removes the last one if a crash has torn it.
func (f *file) load(opened *os.File) error {
	f.lines = map[digest]bool{}
	f.size = 0
	reader := bufio.NewReader(opened)
	for {
		text, err := reader.ReadBytes('\n')
		if errors.Is(err, io.EOF) && len(text) > 0 && !isTorn(text) { // an editor has dropped the line break
			f.size += int64(len(text))
			f.lines[sha256.Sum256(append(text, '\n'))] = true
			return f.append(opened, []byte("\n"))
		}
		if errors.Is(err, io.EOF) {
			return os.Truncate(f.path, f.size)
		}
		if err != nil {
			return err
		}
		f.lines[sha256.Sum256(text)] = true
		f.size += int64(len(text))
	}
}

// isTorn reports whether a text is only the beginning of a JSON value. A power failure can add zeros.
func isTorn(text []byte) bool {
	text = bytes.TrimRight(text, "\x00")
	err := json.NewDecoder(bytes.NewReader(text)).Decode(new(json.RawMessage))
	return len(text) == 0 || errors.Is(err, io.ErrUnexpectedEOF)
}

// append leaves at least as much free space as the file takes, because Raft needs the same disk.
func (f *file) append(opened *os.File, text []byte) error {
	grown := f.size + int64(len(text))
	free, err := durablefs.OS.Free(filepath.Dir(f.path))
	if err == nil && len(text) > 0 && free < uint64(grown)+uint64(len(text)) {
		return fmt.Errorf("%s would take more than half of the available space: move it to another disk", f.path)
	}
	_, err = opened.Write(text)
	if err := errors.Join(err, opened.Sync()); err != nil {
		return errors.Join(err, os.Truncate(f.path, f.size))
	}
	f.size = grown
	return nil
}
