package check

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

// Recorder writes operations as lines of JSON, in the order in which they end.
// It is safe for concurrent use.
type Recorder struct {
	begun   time.Time
	last    atomic.Int64
	clients atomic.Int64
	counts  [3]atomic.Int64

	mu      sync.Mutex
	out     *bufio.Writer
	written int
	err     error
}

const recorderBuffer = 1 << 20

// NewRecorder returns a recorder whose clock starts now. The history is
// complete only after [Recorder.Close].
func NewRecorder(out io.Writer) *Recorder {
	return &Recorder{begun: time.Now(), out: bufio.NewWriterSize(out, recorderBuffer)}
}

// Now returns the time on the recorder's clock. Each call returns a later one. So the history
// keeps the order of operations also on virtual time, which stands still while they run.
func (r *Recorder) Now() time.Duration {
	for {
		last := r.last.Load()
		now := max(int64(time.Since(r.begun)), last+1)
		if r.last.CompareAndSwap(last, now) {
			return time.Duration(now)
		}
	}
}

// Since converts a time from [time.Now] to the recorder's clock.
func (r *Recorder) Since(t time.Time) time.Duration { return t.Sub(r.begun) }

// NewClient returns a client ID that has not been used yet.
func (r *Recorder) NewClient() int { return int(r.clients.Add(1)) - 1 }

// Add records an operation that has ended.
func (r *Recorder) Add(o *Operation) {
	r.counts[o.Outcome].Add(1)
	b, err := encode(o)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil {
		_, err = r.out.Write(b)
	}
	if r.written++; r.err == nil {
		r.err = err
	}
}

// Count returns the number of operations that ended with an outcome.
func (r *Recorder) Count(o target.Outcome) int { return int(r.counts[o].Load()) }

// Close writes all buffered operations and the end mark. It returns the first
// error of the recorder.
func (r *Recorder) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err != nil {
		return fmt.Errorf("record: %w", r.err)
	}
	b, err := json.Marshal(struct {
		End int `json:"end"`
	}{r.written})
	if err == nil {
		_, err = r.out.Write(append(b, '\n'))
	}
	if err == nil {
		err = r.out.Flush()
	}
	if err != nil {
		return fmt.Errorf("record: %w", err)
	}
	return nil
}
