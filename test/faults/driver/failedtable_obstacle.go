package driver

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

const (
	// lead is how far the obstacle is ahead of the newest table. The next number goes to a
	// memtable. If a compaction follows, the obstacle has the name of its second table.
	lead = 3
	// compactionDelay is how long Badger usually takes to begin a compaction that is due.
	compactionDelay = 150 * time.Millisecond
)

// obstacle is an empty file with the name of a table that Badger has not created yet.
type obstacle struct {
	dir string
	// number is that of the table, 0 before the first advance.
	number int
}

func tableDir(n *localcluster.Node) string { return filepath.Join(n.DataDir, "kv", "data") }

func tableName(number int) string { return fmt.Sprintf("%06d.sst", number) }

func (o *obstacle) path() string { return filepath.Join(o.dir, tableName(o.number)) }

// files returns the sorted names that match a pattern.
func (o *obstacle) files(pattern string) []string {
	names, _ := fs.Glob(os.DirFS(o.dir), pattern) // the patterns are valid
	return names
}

// newest returns the highest number of a real table.
func (o *obstacle) newest() (newest int) {
	for _, name := range o.files("*.sst") {
		var number int
		if _, err := fmt.Sscanf(name, "%d.sst", &number); err == nil && number != o.number {
			newest = max(newest, number)
		}
	}
	return newest
}

// met reports whether Badger has tried to create the table. It has then passed its
// number, or the node has ended and removed the file at its next start.
func (o *obstacle) met() bool { return o.number > 0 && (o.newest() > o.number || !o.present()) }

func (o *obstacle) present() bool {
	info, err := os.Stat(o.path())
	return err == nil && info.Size() == 0
}

// advance moves the obstacle ahead of the newest table, unless it was met.
func (o *obstacle) advance() (met bool, err error) {
	next := obstacle{o.dir, o.newest() + lead}
	// If two or more tables are new, a compaction is about to meet it.
	if met = o.met(); met || o.number > 0 && next.number != o.number+1 {
		return met, nil
	}
	file, err := os.OpenFile(next.path(), os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return o.met(), nil // Badger was faster
	}
	if err != nil {
		return false, err
	}
	err = errors.Join(file.Close(), o.remove())
	*o = next
	return false, err
}

func (o *obstacle) remove() error {
	if !o.present() {
		return nil
	}
	return os.Remove(o.path())
}

// settle waits until Badger has created and removed no file for a while.
func (o *obstacle) settle(ctx context.Context, quiet time.Duration) {
	for {
		before := o.files("*")
		if sleep.For(ctx, quiet) != nil || slices.Equal(before, o.files("*")) {
			return
		}
	}
}
