package replicatedreader

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/skshohagmiah/clusterkit/engine/wal"
)

// idempotencyMillis is how long a request with an ID was not executed again.
const idempotencyMillis = 10 * 60 * 1000

var (
	errPanicked = errors.New("Apply panicked")
	errDiffers  = errors.New("Apply does not repeat the result of the primary: use the logic that wrote the log. " +
		"Or start the old program and stop it with SIGTERM, which leaves no command to replay")
)

// replay is a state machine on its way through the log.
type replay[S StateMachine] struct {
	create func() S
	state  S
	// clock is the time of the last command, in milliseconds.
	clock uint64
	// expiries has the time until which each recent request counts as executed.
	expiries map[request]uint64
}

// rebuild returns the state of a replica at the end of its log.
func rebuild[S StateMachine](r *replica, create func() S) (state S, err error) {
	if r.unusable != nil {
		return state, r.unusable
	}
	p := &replay[S]{create: create, state: create(), clock: r.start.clock, expiries: map[request]uint64{}}
	if r.start.file != "" {
		records, err := r.start.restore(p.state)
		if err != nil {
			return state, fmt.Errorf("cannot restore %s: %w", r.start.file, err)
		}
		for _, record := range records.Order {
			p.expiries[record.Request] = record.Until
		}
	}
	if r.start.at == r.end {
		return p.state, nil
	}
	err = r.node.log.Replay(r.id, r.start.at.LSN, func(e wal.Entry) error {
		if err := p.step(e.Data); err != nil {
			return fmt.Errorf("log entry %d: %w", e.LSN, err)
		}
		return nil
	})
	return p.state, err
}

// step gives an entry the effect that it had on the primary.
func (p *replay[S]) step(data []byte) error {
	if len(data) == 0 {
		return nil // a no-op of the engine
	}
	e, err := decodeEntry(data)
	if err != nil {
		return err
	}
	p.clock = max(p.clock, e.clock)
	switch e.verdict {
	case undecided:
		return p.decide(e)
	case accepted:
		return p.repeatAccepted(e)
	case rejectedUnchecked:
		if _, err := p.apply(e); err == nil || errors.Is(err, errPanicked) {
			return errDiffers
		}
	}
	return nil
}

// decide executes a command whose outcome was not logged, unless it is a retry.
func (p *replay[S]) decide(e entry) error {
	if e.request.ID != "" {
		if p.expiries[e.request] > p.clock {
			return nil
		}
		p.expiries[e.request] = p.clock + idempotencyMillis
	}
	if _, err := p.apply(e); errors.Is(err, ErrUnknownCommand) {
		return fmt.Errorf("%w: use the logic that wrote the log", err)
	}
	return nil // any other error has rejected the command
}

// repeatAccepted executes a command, and compares the answer with the primary's.
func (p *replay[S]) repeatAccepted(e entry) error {
	if len(e.state) >= statePrefixBytes { // the primary knew that its followers could not repeat its commands
		p.state = p.create()
		return p.state.Restore(bytes.NewReader(e.state[statePrefixBytes:]))
	}
	answer, err := p.apply(e)
	if err != nil {
		return fmt.Errorf("%w: %w", err, errDiffers)
	}
	if xxhash.Sum64(append(make([]byte, 8), answer...)) != e.digest {
		return errDiffers
	}
	return nil
}

// apply calls Apply. A panic rejects the command, as it did on the nodes.
func (p *replay[S]) apply(e entry) (answer []byte, err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("%w: %v", errPanicked, value)
		}
	}()
	return p.state.Apply(Command{Key: e.request.Key, Data: bytes.Clone(e.data), Time: time.UnixMilli(int64(p.clock)).UTC()})
}
