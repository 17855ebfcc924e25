package workload

import (
	"fmt"
	"strings"
	"sync"

	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

// outcome is what a client knows about the effect of a call.
type outcome int

const (
	unknown outcome = iota
	executed
	notExecuted
)

// tick is a point in the order of the events of a queue. It starts at 1.
type tick int64

// job is one numbered job.
type job struct {
	// name is the element in the store.
	name   string
	number int
	push   *push
	// taken is when the job left its queue, and moved when it left the first of two lists.
	taken, moved departure
}

// departure is the call that returned a job. The zero value means that none did.
type departure struct {
	began, ended tick
	// position is the place of the job in the reply, from the oldest.
	position int
}

func (d departure) happened() bool { return d.ended != 0 }

// before reports whether d certainly happened before other.
func (d departure) before(other departure) bool {
	if d.ended == other.ended {
		return d.position < other.position
	}
	return d.ended < other.began
}

// push is a call that adds jobs.
type push struct {
	jobs    []*job
	outcome outcome
	ended   tick
	// seen is set if the store has returned one of the jobs.
	seen bool
}

// take is a call that removes jobs, or the last read.
type take struct {
	began tick
	// limit is the most jobs that the call can remove.
	limit int
	// key is the only key whose jobs the call can remove, or "" for all keys of the queue.
	key string
	// moves is set if the jobs stay in the queue, in its second list.
	moves bool
	// waits is set for a blocking pop. It asks for all keys to which producers push.
	waits bool
	// deletes is set if the call deletes the queue, and remains if it is the last read.
	deletes, remains bool
}

// emptyPop is a blocking pop that answered nil.
type emptyPop struct {
	take
	ended tick
}

// sequence is the jobs that one producer has pushed to one key, in that order.
type sequence struct {
	key      string
	producer int
	jobs     []*job
}

// jobLedger records what the clients of one queue have seen. Its methods may be called concurrently.
type jobLedger struct {
	// name names the queue in findings.
	name string

	mu        sync.Mutex
	clock     tick
	jobs      map[string]*job
	sequences []*sequence
	// doubts are the calls with an unknown outcome that may have removed jobs.
	doubts                 []take
	emptyPops              []emptyPop
	taken, queued, deleted int
	findings               []check.Finding
}

func newLedger(name string) *jobLedger { return &jobLedger{name: name, jobs: map[string]*job{}} }

// now returns a tick after all earlier ones.
func (l *jobLedger) now() tick {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.clock++
	return l.clock
}

// beginPush returns the next jobs of a producer for a key.
func (l *jobLedger) beginPush(key string, producer, count int) *push {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.sequenceOf(key, producer)
	p := new(push)
	for range count {
		j := &job{number: len(l.jobs) + 1, push: p}
		j.name = fmt.Sprintf("job %d of producer %d%s", j.number, producer, padding(j.number))
		l.jobs[j.name] = j
		s.jobs = append(s.jobs, j)
		p.jobs = append(p.jobs, j)
	}
	return p
}

// padding makes a few jobs so large that even a short queue needs pages.
func padding(number int) string {
	const every, size = 23, 1200
	if number%every != 0 {
		return ""
	}
	return strings.Repeat(" ", size)
}

func (l *jobLedger) sequenceOf(key string, producer int) *sequence {
	for _, s := range l.sequences {
		if s.key == key && s.producer == producer {
			return s
		}
	}
	s := &sequence{key: key, producer: producer}
	l.sequences = append(l.sequences, s)
	return s
}

func (l *jobLedger) endPush(p *push, o outcome) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.clock++
	p.ended = l.clock
	p.outcome = o
}

// took records the jobs that a call has returned, with the oldest first.
func (l *jobLedger) took(t take, names []string) {
	ended := l.now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if t.waits && len(names) == 0 {
		l.emptyPops = append(l.emptyPops, emptyPop{take: t, ended: ended})
	}
	for position, name := range names {
		j := l.jobs[name]
		if j == nil {
			l.found(check.Corrupt, "no producer has pushed %.60q", name)
			continue
		}
		j.push.seen = true
		record := &j.taken
		if t.moves {
			record = &j.moved
		}
		if record.happened() {
			l.found(check.Duplicated, "%s was handed out, and appears again", j)
			continue
		}
		*record = departure{began: t.began, ended: ended, position: position}
	}
	switch {
	case t.moves:
	case t.remains:
		l.queued += len(names)
	default:
		l.taken += len(names)
	}
	if t.deletes && len(names) > longQueue {
		l.deleted++
	}
}

// mayHaveTaken records a call with an unknown outcome. A move excuses nothing, because its job
// is in one of the two lists.
func (l *jobLedger) mayHaveTaken(t take) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !t.moves {
		l.doubts = append(l.doubts, t)
	}
}

// report adds a finding.
func (l *jobLedger) report(kind check.Kind, format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.found(kind, format, args...)
}

// found is like report. The caller holds the mutex.
func (l *jobLedger) found(kind check.Kind, format string, args ...any) {
	l.findings = append(l.findings, check.Finding{Kind: kind, Unit: l.name, Detail: fmt.Sprintf(format, args...)})
}

func (j *job) String() string { return strings.TrimSpace(j.name) }
