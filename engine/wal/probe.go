package wal

import "github.com/skshohagmiah/clusterkit/internal/durablefs"

// Probe makes a durable write like the smallest [Log.Append], so that the caller can time the
// disk. It writes zeros where the next group will be, and so adds nothing to the log. The
// errors are those of Append.
func (l *Log) Probe() error {
	l.appending.Lock()
	defer l.appending.Unlock()
	l.mu.Lock()
	s, offset, err := l.place(durablefs.Sector)
	l.mu.Unlock()
	if err != nil {
		return err
	}
	err = s.file.WriteSync(durablefs.Buffer(s.sector)[:s.sector], offset)
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.fail("write "+s.name, err)
	}
	return l.failed
}
