package localcluster

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// CopyData copies the data directory of node i, for RestoreData. It pauses a
// running node, so that the copy is consistent.
func (c *Cluster) CopyData(i int) error {
	n := c.Nodes()[i]
	if err := os.RemoveAll(n.copyDir()); err != nil {
		return err
	}
	running := n.Running()
	if running {
		if err := c.Pause(i); err != nil {
			return err
		}
	}
	err := os.CopyFS(n.copyDir(), os.DirFS(n.DataDir))
	if running {
		err = errors.Join(err, c.Continue(i))
	}
	if err != nil {
		return err
	}
	return syncTree(n.copyDir())
}

// syncTree syncs a directory and everything in it to disk. After a restore, the
// node relies on that: it does not sync old files again before a power cut.
func syncTree(dir string) error {
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return syncFile(path)
	})
}

func syncFile(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// RestoreData replaces the data directory of node i by the copy from CopyData.
// The node must not be running.
func (c *Cluster) RestoreData(i int) error {
	n := c.Nodes()[i]
	if _, err := os.Stat(n.copyDir()); err != nil {
		return fmt.Errorf("restore %s: %w", n.ID, err)
	}
	if err := c.Wipe(i); err != nil {
		return err
	}
	if err := os.Rename(n.copyDir(), n.DataDir); err != nil {
		return err
	}
	return syncFile(filepath.Dir(n.DataDir))
}

// copyDir returns the directory for the copy. It is on the same disk as the
// data, so that a restore only renames it.
func (n *Node) copyDir() string { return n.DataDir + ".copy" }

// ErrNoLog is returned when a node has written nothing to its log yet.
var ErrNoLog = errors.New("the log is empty")

// OverwriteLogEnd overwrites the last bytes in the write-ahead log of node i
// with b. The node must not be running. Only one segment is changed. where
// describes the bytes.
func (c *Cluster) OverwriteLogEnd(i int, b []byte) (where string, err error) {
	n := c.Nodes()[i]
	if n.Running() {
		return "", fmt.Errorf("damage %s: it is running", n.ID)
	}
	segments, err := filepath.Glob(filepath.Join(n.DataDir, "kv", "log", "*.wal"))
	if err != nil {
		return "", err
	}
	slices.Sort(segments)
	for _, name := range slices.Backward(segments) {
		content, err := os.ReadFile(name)
		if err != nil {
			return "", err
		}
		end := logEnd(filepath.Base(name), content)
		if end == 0 {
			continue
		}
		size := min(end, len(b))
		copy(content[end-size:end], b)
		n.log.Info("lost the end of its log", "node", n.ID, "bytes", size)
		where = fmt.Sprintf("the last %d bytes of %s of %s", size, filepath.Base(name), n.ID)
		return where, errors.Join(os.WriteFile(name, content, 0o600), syncFile(name))
	}
	return "", ErrNoLog
}

// logEnd returns where the data of a segment end. Zeros follow them, or groups from an
// earlier use of the file. Package wal describes the header of a group.
func logEnd(name string, content []byte) int {
	const sector, header, segmentAt, lengthAt = 512, 32, 4, 24
	end := 0
	for end+header <= len(content) && bytes.HasPrefix(content[end:], []byte("CKW1")) &&
		fmt.Sprintf("%08x.wal", binary.LittleEndian.Uint32(content[end+segmentAt:])) == name {
		end += (header + int(binary.LittleEndian.Uint32(content[end+lengthAt:])) + sector - 1) / sector * sector
	}
	return len(bytes.TrimRight(content[:min(end, len(content))], "\x00"))
}
