package virtual

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

// logs has the logs of all processes of a campaign. Its methods may be called concurrently.
type logs struct {
	mu sync.Mutex
	// text has all lines, each after the ID of its node.
	text      bytes.Buffer
	processes []*processLog
	// damaged is set once a fault has hit a disk. Nodes may then log errors.
	damaged atomic.Bool
}

// processLog receives the log of one start of a node.
type processLog struct {
	all  *logs
	node string
	// killed drops what the process logs while it releases its files.
	killed atomic.Bool
	// stall, while it is set, blocks each line until the channel is closed.
	stall atomic.Pointer[chan struct{}]
	// text is guarded by all.mu.
	text bytes.Buffer
}

// open returns the log for the next start of a node.
func (l *logs) open(node string) *processLog {
	p := &processLog{all: l, node: node}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.processes = append(l.processes, p)
	return p
}

func (p *processLog) logger() *slog.Logger {
	return slog.New(blockingHandler{slog.NewTextHandler(p, nil), p})
}

// blockingHandler waits while a log is blocked. The writer could not, because the text handler
// holds a mutex when it calls that.
type blockingHandler struct {
	slog.Handler
	log *processLog
}

func (h blockingHandler) Handle(ctx context.Context, r slog.Record) error {
	if stall := h.log.stall.Load(); stall != nil {
		<-*stall
	}
	return h.Handler.Handle(ctx, r)
}

func (h blockingHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return blockingHandler{h.Handler.WithAttrs(attrs), h.log}
}

func (p *processLog) Write(line []byte) (int, error) {
	if p.killed.Load() {
		return len(line), nil
	}
	p.all.mu.Lock()
	defer p.all.mu.Unlock()
	p.all.text.WriteString(p.node + " ")
	p.all.text.Write(line)
	return p.text.Write(line)
}

// block stops reading the log, like a journald that hangs, until resume is called.
func (p *processLog) block() (resume func()) {
	stall := make(chan struct{})
	p.stall.Store(&stall)
	return sync.OnceFunc(func() { close(stall) })
}

// findings returns the epochs that two processes have served, and the errors that no fault explains.
func (l *logs) findings() []check.Finding {
	l.mu.Lock()
	defer l.mu.Unlock()
	var found []check.Finding
	var tenures []check.Tenure
	for run, p := range l.processes {
		log, err := check.ReadLog(p.node, bytes.NewReader(p.text.Bytes()))
		if err != nil {
			found = append(found, check.Finding{Kind: check.Undecided, Unit: p.node, Detail: err.Error()})
		}
		for _, tenure := range log.Tenures {
			tenure.Run = run
			tenures = append(tenures, tenure)
		}
		for line := range bytes.Lines(p.text.Bytes()) {
			if l.isUnexplained(line) {
				found = append(found, check.Finding{Kind: check.Crashed, Unit: p.node, Detail: string(bytes.TrimSpace(line))})
			}
		}
	}
	return append(found, check.Epochs(tenures)...)
}

func (l *logs) isUnexplained(line []byte) bool {
	if bytes.Contains(line, []byte("panic")) {
		return true
	}
	return bytes.Contains(line, []byte(" level=ERROR ")) && !l.damaged.Load()
}

func (l *logs) save(file string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return os.WriteFile(file, l.text.Bytes(), 0o600)
}
