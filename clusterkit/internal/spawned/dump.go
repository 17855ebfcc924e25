package spawned

import (
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
)

// dumped is a goroutine in a dump, which is the text of [runtime.Stack]:
//
//	goroutine 31 [chan receive]:
//	io.Copy(...)
//		io/io.go:388
//	created by main.hook in goroutine 7
//		hello/main.go:12 +0x9e
//
// Unlike the profile, a dump says which goroutine has started which. It has no labels.
type dumped struct {
	stack
	// id and parent are 31 and 7 above. parent is 0 if the runtime has started the goroutine.
	id, parent GoroutineID
	// creator is the function with the go statement.
	creator runtime.Frame
	// owner and orphanSince are set by [lineage.dump]. See [owners] and [orphans].
	owner       watchID
	orphanSince uint64
}

var dumpHead = regexp.MustCompile(`^goroutine (\d+) [^\[]*\[(\w*)`)

// takeDump returns all goroutines by their IDs.
func takeDump() map[GoroutineID]dumped {
	count := runtime.NumGoroutine()
	const usualBytes = 2 << 10 // for one goroutine
	all := make(map[GoroutineID]dumped, count)
	for paragraph := range strings.SplitSeq(stacks(count*usualBytes, true), "\n\n") {
		if g, ok := parseDumped(paragraph); ok {
			all[g.id] = g
		}
	}
	return all
}

// current returns the calling goroutine. It does not stop the program.
func current() dumped {
	g, _ := parseDumped(stacks(8<<10, false)) // Prepare reports a format that is unknown
	return g
}

// stacks returns the whole text of [runtime.Stack]. size is a guess of its length.
func stacks(size int, all bool) string {
	for ; ; size *= 4 {
		text := make([]byte, size)
		if n := runtime.Stack(text, all); n < size {
			return string(text[:n])
		}
	}
}

func parseDumped(paragraph string) (g dumped, ok bool) {
	lines := strings.Split(paragraph, "\n")
	head := dumpHead.FindStringSubmatch(lines[0])
	if head == nil {
		return g, false
	}
	g.id = ParseID(head[1])
	g.parked = !slices.Contains([]string{"running", "runnable", "syscall", "preempted"}, head[2])
	for i := 1; i+1 < len(lines); i++ {
		place, isFrame := strings.CutPrefix(lines[i+1], "\t")
		if !isFrame {
			continue
		}
		if creation, isLast := strings.CutPrefix(lines[i], "created by "); isLast {
			creator, parent, _ := strings.Cut(creation, " in goroutine ")
			g.creator, g.parent = frameAt(creator, place), ParseID(parent)
			break
		}
		arguments := max(0, strings.LastIndex(lines[i], "("))
		if function := lines[i][:arguments]; function != "runtime.goexit" {
			g.frames = append(g.frames, frameAt(function, place))
		}
	}
	slices.Reverse(g.frames)
	g.complete = len(g.frames) > 0
	if !g.complete {
		g.frames = []runtime.Frame{g.creator}
	}
	return g, true
}

// frameAt returns the frame of a function at a place such as "hello/main.go:12 +0x9e".
func frameAt(function, place string) runtime.Frame {
	place, _, _ = strings.Cut(place, " +0x")
	colon := max(0, strings.LastIndex(place, ":"))
	line, _ := strconv.Atoi(strings.TrimPrefix(place[colon:], ":")) // 0 if it is missing
	return runtime.Frame{Function: function, File: place[:colon], Line: line}
}
