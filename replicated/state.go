package replicated

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
)

// program is the application as this process runs it.
type program[S StateMachine] struct {
	create func() S
	// lenient is Options.AcceptChangedAnswers.
	lenient bool
}

// state is a partition after a log entry: the application's state machine, and what the
// package adds to it. It does no I/O, and is not safe for concurrent use.
type state[S StateMachine] struct {
	program[S]
	app   S
	known answers
	// header has the last entry, the number of commands and their digest, and the time of the
	// last one.
	header
	// appBytes is the size of the last snapshot of app that was written or read.
	appBytes int
	// lastCommand is the LSN of the last command that app has executed since its snapshot.
	lastCommand uint64

	// stopped says why app is wrong. Such a state is neither served nor saved. It still
	// follows the log, to keep its digest and to notice unknown commands.
	stopped *stop
	// differed is the last command that Apply answered differently than the primary.
	differed partition.Position
	// unchecked is set when the digest depends on commands that were logged without their
	// outcomes. The digest of a stopped state is then unknown.
	unchecked bool
	// tainted is set when Apply has accepted a command that the primary refused. The state must then
	// be built again. skipsRefusals is the last epoch in which that happened. The refusals through
	// that epoch come from other rules, and are not executed.
	tainted       bool
	skipsRefusals uint64
}

// stop is the reason why a copy has stopped.
type stop struct {
	// cause includes the fix.
	cause error
	// lsn is the entry that only a snapshot can replace.
	lsn uint64
	// unknown is the last command that Apply did not know, if there was one.
	unknown partition.Entry
}

const (
	fixDifference = "If the rules have changed, finish the deploy; if no copy is left that runs, start the version that accepted the command, stop it cleanly, and deploy again. " +
		"If that version warns of its snapshots, first deploy that fix alone. " +
		"If the rules are the same, " + fixDeterminism + "; if no version can repeat the commands, see Options.AcceptChangedAnswers"
	fixDeterminism = "make Apply depend only on the state and the command, not on a clock, a random number or the order of a map"
	fixUnknown     = "start the newer version on this node; if no version knows the command, let Apply refuse it with another error"
)

var (
	errDiffers  = errors.New("Apply answers a command differently than the primary did. " + fixDifference)
	errOutdated = errors.New("Apply does not know a command that the primary accepted: " + fixUnknown)
)

// panicked is the error of a method of the application that has panicked.
type panicked struct {
	method string
	value  any
	stack  []byte
}

func (p *panicked) Error() string {
	return fmt.Sprintf("StateMachine.%s panicked: %v", p.method, p.value)
}

// recovered turns a panic into an error. Otherwise one command would end all nodes, and again
// at each restart. The caller defers it.
func recovered(method string, err *error) {
	if value := recover(); value != nil {
		*err = &panicked{method, value, debug.Stack()}
	}
}

func (p program[S]) empty() *state[S] { return &state[S]{program: p, app: p.create()} }

// advance moves the state to the time of a command.
func (s *state[S]) advance(clock uint64) {
	s.clock = max(s.clock, clock)
	s.known.expire(s.clock)
}

// maxRefusalBytes limits the text of a refusal, which the log may have to hold.
const maxRefusalBytes = 64 << 10

// apply calls Apply, and returns its error also as a refusal.
func (s *state[S]) apply(c entry) (a answer, err error) {
	defer func() {
		if err != nil {
			text := err.Error()
			a = answer{Refused: true, Refusal: text[:min(len(text), maxRefusalBytes)]}
		}
	}()
	defer recovered("Apply", &err)
	a.Data, err = s.app.Apply(Command{Key: c.key, Data: bytes.Clone(c.data), Time: time.UnixMilli(int64(max(s.clock, c.clock))).UTC()})
	return a, err
}

// record adds a command that is no repetition to the remembered answers and to the digest.
func (s *state[S]) record(c entry, a answer) {
	if c.id != "" {
		s.known.add(request{c.key, c.id}, a.clone(), s.clock)
	}
	if c.verdict != undecided { // the digest follows the log, also in a stopped copy
		a = answer{Data: binary.LittleEndian.AppendUint64(nil, c.digest)}
	}
	s.sum = engine.Sum{Count: s.sum.Count + 1, Digest: digest(s.sum.Digest, a)}
}

// digest adds an answer to the digest of all answers. The text of a refusal does not
// count, because that of a panic can differ between nodes.
func digest(before uint64, a answer) uint64 {
	b := binary.LittleEndian.AppendUint64(make([]byte, 0, 9+len(a.Data)), before)
	if a.Refused {
		b = append(b, 1)
	}
	return xxhash.Sum64(append(b, a.Data...))
}

// follow executes the next entry of the log. It returns the panic of Apply, if there was one, only
// so that the caller can log it.
func (s *state[S]) follow(e partition.Entry) (p *panicked) {
	s.at = e.Position()
	if len(e.Data) == 0 {
		return nil
	}
	c, err := decodeEntry(e.Data)
	if err != nil {
		s.unchecked = true
		s.halt(fmt.Errorf("%w: start the version that has written it", err))
		return nil
	}
	s.advance(c.clock)
	if _, known := s.known.get(request{c.key, c.id}); c.verdict == repeated || known && c.verdict == undecided {
		return nil
	}
	if c.verdict == refused || c.verdict == refusedUnchecked {
		if c.verdict == refusedUnchecked && e.Epoch > s.skipsRefusals && s.stopped == nil {
			s.repeatRefusal(c, e)
		}
		s.record(c, answer{Refused: true, Refusal: string(c.answer)})
		return nil
	}
	a, err := s.apply(c)
	s.lastCommand, s.unchecked = e.LSN, s.unchecked || c.verdict == undecided
	if errors.Is(err, ErrUnknownCommand) && !s.lenient {
		s.halt(errOutdated)
		s.stopped.cause, s.stopped.unknown = errOutdated, e
	} else if s.stopped == nil && c.verdict != undecided {
		a = s.check(c, a)
	}
	s.record(c, a)
	p, _ = errors.AsType[*panicked](err)
	return p
}

// repeatRefusal executes a refused command, because Apply may change the state before it refuses.
func (s *state[S]) repeatRefusal(c entry, e partition.Entry) {
	_, err := s.apply(c)
	if _, panics := errors.AsType[*panicked](err); err == nil || panics {
		s.tainted, s.skipsRefusals = true, e.Epoch
	}
}

// check compares an answer with the primary's, and returns the one to remember. If the entry
// carries the primary's state, and this program can restore all of it, that replaces this one.
// Otherwise a difference stops the copy.
func (s *state[S]) check(c entry, a answer) answer {
	differs := digest(0, a) != c.digest
	if differs {
		s.differed = s.at
	}
	if len(c.result) >= shapeBytes && s.try(s.app, new(bytes.Buffer)) == nil {
		shape, saved := binary.LittleEndian.Uint64(c.result), c.result[shapeBytes:]
		app, err := s.restore(bytes.NewReader(saved))
		if err == nil && s.understands(app, len(saved), shape) == nil {
			s.app = app
			return answer{Data: c.answer}
		}
	}
	if differs && !s.lenient {
		s.halt(errDiffers)
	}
	return a
}

// halt stops the state at its last entry, unless it has stopped before.
func (s *state[S]) halt(cause error) {
	if s.stopped == nil {
		s.stopped, s.app = &stop{cause: cause, lsn: s.at.LSN}, s.create()
	}
}

func (s *state[S]) checkpoint() engine.Checkpoint {
	return engine.Checkpoint{Position: s.at, Sum: s.sum}
}
