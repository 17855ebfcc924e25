package wal

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// grow extends the segment of g if g does not fit into it. That is only ever the prepared segment,
// which has no records yet, and which only Append uses. The caller holds l.appending, and not l.mu.
//
// The zeros are durable before the group is written. So a full disk is no failure of the log, and a
// crash leaves what it leaves of any other group: a torn write within a complete file.
func (l *Log) grow(g *group) error {
	s := g.segment
	if g.end() <= s.size {
		return nil
	}
	// Small groups can follow in the spare room while the next segment is prepared.
	spare := l.opts.SegmentBytes / 8
	size := durablefs.AlignTo(g.end()+spare, durablefs.LargeSector)
	if err := l.checkSpace(size - s.size); err != nil {
		return err
	}
	err := s.fill(size)
	if err == nil {
		return nil
	}
	if errors.Is(err, syscall.ENOSPC) {
		return fmt.Errorf("%w: while extending %s: %w", ErrNoSpace, s.name, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fail("extend "+s.name, err)
	return l.failed
}
