package compare

import (
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

func TestBreadthCountsOnlyCompleteReplies(t *testing.T) {
	const page = "*2\r\n$1\r\n7\r\n*2\r\n$1\r\na\r\n$1\r\nb\r\n"
	template := func(replies string, want tally) caller {
		return templateCaller(scripted(replies, false)(""), "MULTI; EXEC", nil, want)
	}
	twoStrings := tally{values: 2, bytes: 2}
	for _, tc := range []struct {
		name      string
		call      caller
		succeeded int
		want      string
	}{
		{"all values", template("+OK\r\n*2\r\n$1\r\na\r\n$1\r\nb\r\n", twoStrings), 1, "EOF"},
		{"an empty array", template("+OK\r\n*0\r\n", twoStrings), 0, "values:0"},
		{"an empty value", template("+OK\r\n*2\r\n$1\r\na\r\n$0\r\n\r\n", twoStrings), 0, "bytes:1"},
		{"a null", template("+OK\r\n$-1\r\n", tally{values: 1}), 0, errMissing.Error()},
		{"an error before the last reply", template("-TRYAGAIN\r\n+OK\r\n", tally{values: 1}), 0, "TRYAGAIN"},
		{"a low number", template("+OK\r\n:4\r\n", tally{values: 1, number: 5}), 0, "number:4"},
		{"short pages", scanCaller(scripted(strings.Repeat(page, 6), false)(""), 3, continued), 4, "EOF"},
	} {
		got := untilBroken(t, tc.call)
		if got.Measured != tc.succeeded || !strings.Contains(got.FirstError.Error(), tc.want) {
			t.Errorf("%s: %d succeeded, error %v; want %d and %s", tc.name, got.Measured, got.FirstError, tc.succeeded, tc.want)
		}
	}
}

func TestBreadthListsFailuresAndThenTheWidestGap(t *testing.T) {
	second := func(requests int) []timing.Result {
		return []timing.Result{{Totals: timing.Totals{Measured: requests}, Elapsed: time.Second, ServerCPU: 1}}
	}
	b := &breadth{inputs: newInputs(0), Options: Options{Earlier: "kvnode"}, outcomes: []*outcome{
		{name: "fast", peer: etcd, runs: map[role][]timing.Result{ours: second(2000), peer: second(1000), baseline: second(500)}},
		{name: "slow", peer: etcd, runs: map[role][]timing.Result{ours: second(100), peer: second(1000), baseline: second(100)}},
		{name: "wrong", peer: etcd, runs: map[role][]timing.Result{ours: second(9000)}, failed: true},
	}}
	const want = `
| wrong | - | - | etcd | - | - | FAILED | - | - | - | FAILED | - |
| slow | 100 | 10000 | etcd | 1,000 | 1000 | 0.10 | 10.00 | 100 | 10000 | 1.00 | 1.00 |
| fast | 2,000 | 500 | etcd | 1,000 | 1000 | 2.00 | 0.50 | 500 | 2000 | 4.00 | 0.25 |
`
	if got := b.table(); !strings.Contains(got, want) {
		t.Errorf("the table is %s\nwant %s", got, want)
	}
}
