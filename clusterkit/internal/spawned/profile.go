package spawned

import (
	"regexp"
	"runtime"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
)

// record is a line of the goroutine profile: all goroutines with the same stack and labels. The
// profile does not say which goroutine has started which, but the program keeps running meanwhile.
type record struct {
	stack
	// owner is the value of our label, or "" if the goroutines lack it.
	owner watchID
	// relabelled is true if they have labels, but not ours.
	relabelled bool
	count      int
	// key identifies the stack and the labels.
	key string
}

var (
	// recordHead matches the head of a record, and captures its count, its program counters and its labels:
	//
	//	1 @ 0x47faee 0x482ce5 0x486001
	//	# labels: {"clusterkit_hook":"7"}
	recordHead = regexp.MustCompile(`^(\d+) @(.*)(?:\n# labels: \{(.*)\})?`)
	ourLabel   = regexp.MustCompile(`"` + label + `":"(\w+)"`)
)

// takeProfile returns all goroutines at one instant.
func takeProfile() []record {
	var text strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&text, 1) // a builder takes everything
	_, body, _ := strings.Cut(text.String(), "\n")  // the first line is a title
	var records []record
	for paragraph := range strings.SplitSeq(body, "\n\n") {
		head := recordHead.FindStringSubmatch(paragraph)
		if head == nil {
			continue
		}
		r := record{stack: stackAt(head[2]), key: head[2] + head[3]}
		r.count, _ = strconv.Atoi(head[1]) // it has only digits
		if ours := ourLabel.FindStringSubmatch(head[3]); ours != nil {
			r.owner = watchID(ours[1])
		}
		r.relabelled = r.owner == "" && head[3] != ""
		records = append(records, r)
	}
	return records
}

// census counts the goroutines of a profile by [record.key].
type census map[string]int

func takeCensus() census {
	counts := census{}
	for _, r := range takeProfile() {
		counts[r.key] = r.count
	}
	return counts
}

// stackAt returns the stack for a list of program counters.
func stackAt(counters string) stack {
	var pcs []uintptr
	for counter := range strings.FieldsSeq(counters) {
		pc, _ := strconv.ParseUint(counter, 0, 64) // the runtime has printed it
		pcs = append(pcs, uintptr(pc))
	}
	var frames []runtime.Frame
	callers := runtime.CallersFrames(pcs)
	for more := true; more; {
		var frame runtime.Frame
		frame, more = callers.Next()
		frames = append(frames, frame)
	}
	innermost := frames[0].Function
	parked := innermost == "runtime.gopark" || innermost == "runtime.notetsleepg"
	slices.Reverse(frames)
	if len(frames) > 1 && frames[0].Function == "runtime.goexit" {
		return stack{frames: frames[1:], complete: true, parked: parked}
	}
	return stack{frames: frames, parked: parked}
}
