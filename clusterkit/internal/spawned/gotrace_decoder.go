package spawned

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
)

type threadID uint64

// TraceDecoder extracts the starts, waits and exits of goroutines from a trace. The parent of a goroutine is the one
// that runs on the same thread. So unlike golang.org/x/exp/trace, it need not order the events of different
// threads, and keeps up with a busy program.
type TraceDecoder struct {
	handle func(TraceGeneration)
	// running has the goroutine on each thread.
	running map[threadID]GoroutineID
	pending TraceGeneration
	tables  waitTables
	// reading is the generation of the last batch, and handled is the last one that was passed on.
	reading, handled uint64

	// failed is closed when err is set.
	failed chan struct{}
	err    error
}

// NewTraceDecoder returns a decoder that calls handle at the end of each generation.
func NewTraceDecoder(handle func(TraceGeneration)) *TraceDecoder {
	return &TraceDecoder{
		handle:  handle,
		running: map[threadID]GoroutineID{},
		pending: TraceGeneration{Children: map[GoroutineID][]GoroutineID{}},
		tables:  newWaitTables(),
		failed:  make(chan struct{}),
	}
}

// Write takes a header, a batch or an end mark. The runtime writes each in one piece.
func (d *TraceDecoder) Write(data []byte) (int, error) {
	if d.err != nil {
		return 0, d.err
	}
	if err := d.decode(data); err != nil {
		d.err = fmt.Errorf("the execution trace cannot be read: %w", err)
		close(d.failed)
		return 0, d.err
	}
	return len(data), nil
}

func (d *TraceDecoder) decode(data []byte) error {
	if len(data) == 0 || bytes.HasPrefix(data, []byte(headerPrefix)) {
		return nil
	}
	switch eventType(data[0]) {
	case eventBatch:
		return d.decodeBatch(data[1:])
	case endOfGeneration:
		d.endGeneration()
		return nil
	case experimentalBatch:
		return nil
	default:
		return fmt.Errorf("unknown batch type %d", data[0])
	}
}

func (d *TraceDecoder) endGeneration() {
	if d.reading > d.handled {
		d.pending.Waits = d.tables.waits()
		d.handle(d.pending)
		d.handled = d.reading
		d.pending = TraceGeneration{Children: map[GoroutineID][]GoroutineID{}}
		d.tables.reset()
	}
}

func (d *TraceDecoder) decodeBatch(data []byte) error {
	var head [4]uint64
	events, err := readVarints(data, head[:])
	if err != nil {
		return err
	}
	generation, thread, length := head[0], threadID(head[1]), head[3]
	d.reading = generation
	switch {
	case length != uint64(len(events)):
		return fmt.Errorf("a batch has %d bytes instead of %d", len(events), length)
	case d.handled != 0 && generation > d.handled+1:
		return errors.New("the flight recorder's buffer has overflowed")
	case generation <= d.handled || length == 0:
		return nil
	}
	switch eventType(events[0]) {
	case stackTable:
		return d.tables.addStacks(bytes.Clone(events[1:]))
	case stringTable:
		return d.tables.addStrings(bytes.Clone(events[1:]))
	case cpuSamples, clockSync:
		return nil
	default:
		return d.decodeEvents(thread, events)
	}
}

func (d *TraceDecoder) decodeEvents(thread threadID, events []byte) (err error) {
	running := d.running[thread]
	for len(events) > 0 {
		kind := eventType(events[0])
		if argumentCounts[kind] == 0 {
			return fmt.Errorf("unknown event type %d", kind)
		}
		var arguments [maxArguments]uint64
		if events, err = readVarints(events[1:], arguments[:argumentCounts[kind]]); err != nil {
			return err
		}
		goroutine := GoroutineID(arguments[1])
		switch kind {
		case goCreate, goCreateBlocked:
			d.pending.Children[running] = append(d.pending.Children[running], goroutine)
		case goStart, goSwitch, goCreateSyscall:
			running = goroutine
		case goBlock:
			d.tables.blocks[block{running, stringID(arguments[1]), stackID(arguments[2])}] = true
			running = 0
		case goStop, goSyscallEndBlocked:
			running = 0
		case goDestroy, goDestroySyscall:
			d.pending.Exited = append(d.pending.Exited, running)
			running = 0
		case goSwitchDestroy:
			d.pending.Exited = append(d.pending.Exited, running)
			running = goroutine
		case goStatus, goStatusStack:
			itsThread, status := threadID(arguments[2]), arguments[3]
			if status == statusRunning || status == statusSyscall && itsThread == thread {
				running = goroutine
			}
		}
	}
	d.running[thread] = running
	return nil
}

// readVarints fills values, and returns the rest of the data.
func readVarints(data []byte, values []uint64) ([]byte, error) {
	for i := range values {
		value, length := binary.Uvarint(data)
		if length <= 0 {
			return nil, errors.New("an event is truncated")
		}
		values[i] = value
		data = data[length:]
	}
	return data, nil
}
