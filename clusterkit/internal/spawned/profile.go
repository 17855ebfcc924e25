package spawned

import (
	"regexp"
	"runtime"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// stack is the call stack of a goroutine.
type stack struct {
	// frames has the outermost function first. It is never empty.
	frames []runtime.Frame
	// complete is false if the profiler has cut off the outer functions of a deep stack.
	complete bool
}

// entry returns the function in which the goroutine began.
func (s stack) entry() string { return s.frames[0].Function }

// parked reports whether the goroutine waits for a channel, a lock, a timer, the network or a
// signal. One in a system call is not parked, because it may be writing a file.
func (s stack) parked() bool {
	innermost := s.frames[len(s.frames)-1].Function
	return innermost == "runtime.gopark" || innermost == "runtime.notetsleepg"
}

// profile has the latest stacks of all watches. Taking it is expensive, so the watches share it.
type profile struct {
	mu    sync.Mutex
	taken time.Time
	// stacks is by the ID of the watch.
	stacks map[string][]stack
}

// after returns the stacks at one instant after t.
func (p *profile) after(t time.Time) map[string][]stack {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.taken.After(t) {
		p.taken = time.Now()
		p.stacks = labelledStacks()
	}
	return p.stacks
}

// labelled matches the head of a record in the profile, and captures the program counters and
// the ID of the watch:
//
//	1 @ 0x47faee 0x482ce5 0x486001
//	# labels: {"clusterkit_hook":"7"}
var labelled = regexp.MustCompile(`^\d+ @ (.+)\n# labels: .*"` + label + `":"(\d+)"`)

func labelledStacks() map[string][]stack {
	_, records, _ := strings.Cut(goroutines(1), "\n") // the first line is a title
	stacks := map[string][]stack{}
	for record := range strings.SplitSeq(records, "\n\n") {
		if match := labelled.FindStringSubmatch(record); match != nil {
			id := match[2]
			stacks[id] = append(stacks[id], stackAt(match[1]))
		}
	}
	return stacks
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
	slices.Reverse(frames)
	if len(frames) > 1 && frames[0].Function == "runtime.goexit" {
		return stack{frames: frames[1:], complete: true}
	}
	return stack{frames: frames}
}

// creation matches the end of a goroutine in a dump, and captures its entry and its creator:
//
//	io.Copy(...)
//		io/io.go:388
//	created by main.hook in goroutine 1
//		hello/main.go:7 +0x9e
var creation = regexp.MustCompile(`(?m)^(\S+)\([^()\n]*\)\n\t.*\ncreated by (\S+).*\n\t(.*)`)

// entriesStartedBy returns the functions in which goroutines began that have one of the creators.
// A dump has no labels, so this covers all goroutines of the process.
func entriesStartedBy(isCreator func(runtime.Frame) bool) map[string]bool {
	entries := map[string]bool{}
	for _, match := range creation.FindAllStringSubmatch(goroutines(2), -1) {
		entry := match[1]
		creator := runtime.Frame{Function: match[2], File: match[3]}
		if isCreator(creator) {
			entries[entry] = true
		}
	}
	return entries
}

// goroutines returns the text of the goroutine profile. Level 1 has labels, and level 2 creators.
func goroutines(level int) string {
	var text strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&text, level) // a builder takes everything
	return text.String()
}
