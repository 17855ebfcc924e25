package status

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// refuse adds refusals of a SET, each with another size.
func refuse(t *RefusalTally, key string, times int) {
	for i := range times {
		limit := fmt.Sprintf("value: %d bytes, at most 8 are allowed", 9+i)
		t.Add(command.Refusal{Command: "SET", Key: []byte(key), Limit: limit})
	}
}

func wantWarnings(t *testing.T, tally *RefusalTally, parts ...string) {
	t.Helper()
	repeating := tally.Repeating()
	if len(repeating) != len(parts) {
		t.Fatalf("%d refusals repeat, want %d: %+v", len(repeating), len(parts), repeating)
	}
	for i, part := range parts {
		if got := repeating[i].Warning(); !strings.Contains(got, part) {
			t.Errorf("the warning %q lacks %q", got, part)
		}
	}
}

func TestAWarningBeginsWithRepeatsAndEndsByItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tally RefusalTally
		refuse(&tally, "k", minRepeats-1)
		wantWarnings(t, &tally)
		<-time.After(quietTime)
		refuse(&tally, "k", minRepeats-1)
		wantWarnings(t, &tally)

		<-time.After(quietTime - time.Second)
		refuse(&tally, "k", 1)
		<-time.After(quietTime - time.Second)
		wantWarnings(t, &tally, `SET on key "k" was rejected 3 times, most recently 4m59s ago: value: 9 bytes, at most 8 are allowed`)
		<-time.After(time.Second)
		wantWarnings(t, &tally)
	})
}

func TestARefusalRepeatsOnVaryingKeys(t *testing.T) {
	var tally RefusalTally
	for i := range 5 {
		refuse(&tally, fmt.Sprint("page:", i), 1)
	}
	wantWarnings(t, &tally, `SET on various keys, such as "page:0" was rejected 5 times`)
	refuse(&tally, "page:3", 2)
	wantWarnings(t, &tally, `SET on key "page:3" was rejected 3 times`)
}

func TestAFloodOfRefusalsIsBoundedAndDisplacesNoWarning(t *testing.T) {
	var tally RefusalTally
	for i := range maxShown {
		refuse(&tally, fmt.Sprint("queue:", i), minRepeats)
	}
	before := tally.Repeating()
	for i := range 3 * maxCounters {
		refuse(&tally, fmt.Sprint(i), 1+i%(2*minRepeats))
	}
	if len(tally.counters) > maxCounters {
		t.Errorf("there are %d counters", len(tally.counters))
	}
	sameKey := func(a, b Repeated) bool { return string(a.Key) == string(b.Key) }
	if after := tally.Repeating(); len(before) != maxShown || !slices.EqualFunc(before, after, sameKey) {
		t.Errorf("the warnings have changed from %+v to %+v", before, after)
	}
}

func TestKeysAndMessagesStayText(t *testing.T) {
	const odd = "\x1b[2J\n\xff\u202e\"\\"
	long := strings.Repeat("k", maxKeyBytes)
	var tally RefusalTally
	for range minRepeats {
		for _, key := range []string{odd, long + "1", long + "2", ""} {
			tally.Add(command.Refusal{Command: "EVAL", Key: []byte(key), Limit: odd + strings.Repeat("é", maxLimitBytes)})
		}
	}
	wantWarnings(t, &tally, long+`..."`, `"\x1b[2J\n\xff\u202e\"\\"`, "EVAL was rejected")
	for _, r := range tally.Repeating() {
		if text := r.Warning(); strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
			t.Errorf("%q is not printable", text)
		}
	}

	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(&tally)
	if families, err := registry.Gather(); err != nil || len(families[1].Metric) != 1 || len(families[1].Metric[0].Label) != 3 {
		t.Errorf("the metrics are %v: %v", families, err)
	}
}
