package spawned

import (
	"slices"
	"strings"
	"testing"
)

// writes are the pieces in which the runtime writes a trace.
type writes [][]byte

func generationOf(number byte, events ...byte) writes {
	head := []byte{byte(eventBatch), number, 1, 0, byte(len(events))}
	return writes{append(head, events...), {byte(endOfGeneration)}}
}

func TestDecoderSkipsRepeatedGenerations(t *testing.T) {
	handled := 0
	d := NewTraceDecoder(func(TraceGeneration) { handled++ })
	for _, data := range slices.Concat(generationOf(7), generationOf(7), generationOf(8)) {
		_, _ = d.Write(data)
	}
	if handled != 2 || d.err != nil {
		t.Errorf("%d generations: %v", handled, d.err)
	}
}

func TestDecoderReportsWhatItCannotRead(t *testing.T) {
	for want, all := range map[string]writes{
		"overflowed":            slices.Concat(generationOf(7), generationOf(9)),
		"unknown event type 99": generationOf(1, 99, 0),
		"unknown batch type 99": {{99}},
		"truncated":             generationOf(1, byte(goCreate), 0),
		"a string is truncated": generationOf(1, byte(stringTable), byte(stringEntry), 1, 9, 0),
		"table entry 99":        generationOf(1, byte(stackTable), 99),
		"0 bytes instead of 5":  {{byte(eventBatch), 1, 1, 0, 5}},
	} {
		d := NewTraceDecoder(func(TraceGeneration) {})
		for _, data := range all {
			_, _ = d.Write(data)
		}
		if err := d.err; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
