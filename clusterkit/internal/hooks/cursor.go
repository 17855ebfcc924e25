package hooks

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// Cursor records on disk which hooks have returned for partitions that started empty. The
// map does not show that, because the copies of such a partition are in sync at once. A
// record is written after the hooks have returned. After a crash in between, they are called
// again.
type Cursor struct {
	path, store string
	log         *slog.Logger
	// dirty holds a token while the disk does not have everything.
	dirty chan struct{}

	mu        sync.Mutex
	completed map[int]uint64
}

// hookCursorState is the content of the file.
type hookCursorState struct {
	Format int `json:"format"`
	// Store is the ID of the application's data. Records of another store are ignored.
	Store string `json:"store"`
	// Completed contains, by partition, the version in which the partition started.
	Completed map[int]uint64 `json:"completed"`
}

const (
	hookCursorFormat = 1
	// cursorRetryDelay is the time between attempts to write the file.
	cursorRetryDelay = time.Second
)

// OpenCursor reads the cursor of the store from the directory. It is empty if there is no
// file, or that of another store. The errors match [fault.ErrDataDir].
func OpenCursor(dir, store string, log *slog.Logger) (*Cursor, error) {
	c := &Cursor{
		path: filepath.Join(dir, "clusterkit-hooks.json"), store: store, log: log,
		dirty: make(chan struct{}, 1), completed: make(map[int]uint64),
	}
	data, err := os.ReadFile(c.path)
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	if err != nil {
		return nil, fault.DataDir("%q cannot be read: %w: give this user access", c.path, err)
	}
	s, err := decodeHookCursor(data)
	if err != nil {
		return nil, fault.DataDir("%q is damaged: %w: restore it, or delete it if the hooks may be called again with a nil source, which tells them that a partition starts empty", c.path, err)
	}
	if s.Store == store {
		maps.Copy(c.completed, s.Completed)
	}
	return c, nil
}

func decodeHookCursor(data []byte) (hookCursorState, error) {
	var s hookCursorState
	if err := json.Unmarshal(data, &s); err != nil {
		return s, err
	}
	if s.Format != hookCursorFormat {
		return s, fmt.Errorf("unknown format %d: this version supports format %d", s.Format, hookCursorFormat)
	}
	if s.Store == "" {
		return s, errors.New("the store is missing")
	}
	for partition, began := range s.Completed {
		if partition < 0 || partition >= topology.MaxPartitions || began == 0 {
			return s, fmt.Errorf("partition %d cannot start in version %d", partition, began)
		}
	}
	return s, nil
}

func (s hookCursorState) encode() ([]byte, error) {
	data, err := json.Marshal(s)
	return append(data, '\n'), err
}

// has reports whether the hooks have returned for the partition that started in this version.
func (c *Cursor) has(partition int, began uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.completed[partition] == began
}

// complete records that the hooks have returned. It does not wait for the disk.
func (c *Cursor) complete(partition int, began uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.completed[partition] != began {
		c.completed[partition] = began
		c.markDirty()
	}
}

func (c *Cursor) markDirty() {
	select {
	case c.dirty <- struct{}{}:
	default:
	}
}

// Run writes new records to disk until the context ends. Records that are added during a
// write are in the next one.
func (c *Cursor) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.dirty:
		}
		if err := c.write(); err != nil {
			c.markDirty()
			c.log.Warn("cannot save which hooks are complete: they would be called again after a restart", "error", err)
			_ = sleep.For(ctx, cursorRetryDelay)
		}
	}
}

// Flush writes the remaining records after Run has returned. The error matches
// [fault.ErrDataDir].
func (c *Cursor) Flush() error {
	select {
	case <-c.dirty:
		return c.write()
	default:
		return nil
	}
}

func (c *Cursor) write() error {
	c.mu.Lock()
	s := hookCursorState{Format: hookCursorFormat, Store: c.store, Completed: maps.Clone(c.completed)}
	c.mu.Unlock()
	data, err := s.encode()
	if err == nil {
		err = durablefs.WriteFile(c.path, data)
	}
	if err != nil {
		return fault.DataDir("%q cannot be written: %w: check free space and access", c.path, err)
	}
	return nil
}
