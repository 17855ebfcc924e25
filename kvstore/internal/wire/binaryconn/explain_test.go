package binaryconn

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/trace"
)

func TestWaitsSurviveTheirEncoding(t *testing.T) {
	waits := []trace.Wait{
		{Cause: trace.Cause{Kind: trace.Follower, Node: "nœud-3"}, Took: time.Hour},
		{Cause: trace.Cause{Kind: trace.Execution}, Took: 1},
		{Cause: trace.Cause{Kind: 200}, Took: time.Millisecond}, // a kind of a later release
	}
	frame := appendWaits(nil, waits)
	got := decodeWaits(frame)
	clear(frame) // the connection reuses its buffer
	if !slices.Equal(got, waits) {
		t.Errorf("decoded %v, want %v", got, waits)
	}
}

func TestMalformedExplanationIsIgnored(t *testing.T) {
	one := appendWaits(nil, []trace.Wait{{Cause: trace.Cause{Kind: trace.Follower, Node: "node-3"}, Took: time.Second}})
	for size := range len(one) {
		if got := decodeWaits(one[:size]); got != nil {
			t.Errorf("the first %d of %d bytes decode to %v", size, len(one), got)
		}
	}
	if got := decodeWaits(bytes.Repeat(one, maxExplainedWaits+1)); got != nil {
		t.Errorf("%d waits were decoded, which is above the limit", len(got))
	}
}
