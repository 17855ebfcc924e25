package compare

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

const (
	// standingJobs is the least length of both queues. So their keys never vanish, and they have pages.
	standingJobs    = 1000
	turnoverCallers = 8
)

// queueKey returns the list of usedQueue or newQueue.
func (c command) queueKey() string { return "queue:" + string(c) }

// space is what the data directories of all nodes take on the disk, in bytes.
type space struct{ before, afterJobs, atEnd int64 }

// passJobs creates both queues, and lets all jobs pass through the used one.
func (c *comparison) passJobs(ctx context.Context, s *servers) (err error) {
	ctx, disconnect := context.WithTimeout(ctx, answerWithin+time.Duration(c.Jobs)*fillPerKey)
	defer disconnect()
	for _, key := range []string{usedQueue.queueKey(), newQueue.queueKey()} {
		conn, err := s.dialPrimary(ctx, key)
		if err != nil {
			return err
		}
		if err := listType.fill(conn, key, standingJobs, c.keys.newValueBuffer()); err != nil {
			return err
		}
	}
	if c.result.space.before, err = s.diskBytes(); err != nil {
		return err
	}
	began := time.Now()
	share := c.Jobs/turnoverCallers + 1
	err = timing.InBatches(ctx, turnoverCallers, c.Jobs, share, func(ctx context.Context, _, first, end int) error {
		return passBatches(ctx, s, end-first, c.keys.newValueBuffer())
	})
	if err != nil {
		return err
	}
	fmt.Fprintf(c.Progress, "%s: %d jobs processed in %.1f s\n", queueStore, c.Jobs, time.Since(began).Seconds())
	c.result.space.afterJobs, err = s.diskBytes()
	return err
}

// passBatches pushes and pops some jobs, many at once.
func passBatches(ctx context.Context, s *servers, jobs int, values valueBuffer) error {
	key := usedQueue.queueKey()
	c, err := s.dialPrimary(ctx, key)
	if err != nil {
		return err
	}
	batch := elementsAtOnce(values)
	for ; jobs > 0; jobs -= batch {
		count := min(batch, jobs)
		if err := listType.fill(c, key, count, values); err != nil {
			return err
		}
		popped, err := c.number(listType.remove, key, strconv.Itoa(count))
		if err != nil {
			return err
		}
		if popped != count {
			return fmt.Errorf("RPOP returns %d of %d jobs", popped, count)
		}
		for range popped {
			if _, err := c.reply(); err != nil {
				return err
			}
		}
	}
	return nil
}

// queueCaller pushes a job, and pops one.
func queueCaller(c *conn, key string, values valueBuffer) caller {
	return func() (int, error) {
		if err := listType.fill(c, key, 1, values); err != nil {
			return 1, err
		}
		return 1, popValue(c, key, values)
	}
}

// awaitSpace gives the nodes time to free the space of the jobs, and measures it.
func (c *comparison) awaitSpace(ctx context.Context) (err error) {
	fmt.Fprintf(c.Progress, "%s: waiting %v for disk space to be reclaimed\n", queueStore, c.SpaceWait)
	if err := sleep.ForCause(ctx, c.SpaceWait); err != nil {
		return err
	}
	c.result.space.atEnd, err = c.servers[queueStore].diskBytes()
	return err
}

// diskBytes returns the space of the data directories of all nodes. Holes in files do not count.
func (s *servers) diskBytes() (int64, error) {
	const blockBytes = 512
	var total int64
	for _, n := range s.nodes {
		err := filepath.WalkDir(n.DataDir, func(path string, _ fs.DirEntry, err error) error {
			var stat syscall.Stat_t
			if err == nil {
				err = syscall.Lstat(path, &stat)
			}
			if errors.Is(err, fs.ErrNotExist) {
				return nil // the node has just deleted it
			}
			total += stat.Blocks * blockBytes
			return err
		})
		if err != nil {
			return 0, err
		}
	}
	return total, nil
}

// spaceLine says what has become of the space of the jobs.
func (r *Result) spaceLine() string {
	const mebibyte = 1 << 20
	o := r.options
	return printer.Sprintf("disk space of all nodes: %d MiB initially, %d MiB after %d jobs totaling %d MiB, %d MiB after the runs and %v idle",
		r.space.before/mebibyte, r.space.afterJobs/mebibyte, o.Jobs, o.Jobs*o.ValueBytes/mebibyte, r.space.atEnd/mebibyte, o.SpaceWait)
}
