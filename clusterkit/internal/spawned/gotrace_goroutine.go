package spawned

import (
	"runtime"
	"strconv"
	"strings"
	"sync"
)

// GoroutineID is the runtime's number for a goroutine. It starts at 1, and is never reused.
type GoroutineID uint64

// ParseID returns 0 if the text is no number.
func ParseID(text string) GoroutineID {
	id, _ := strconv.ParseUint(text, 10, 64)
	return GoroutineID(id)
}

// CurrentID returns the ID of the calling goroutine.
func CurrentID() GoroutineID {
	id, _, _ := strings.Cut(strings.TrimPrefix(stackHead(), "goroutine "), " ")
	return ParseID(id)
}

// stackHead returns the first line of the caller's stack, such as "goroutine 7 [running, synctest bubble 1]:".
func stackHead() string {
	text := make([]byte, 256)
	length := runtime.Stack(text, false)
	head, _, _ := strings.Cut(string(text[:length]), "\n")
	return head
}

func inBubble() bool { return strings.Contains(stackHead(), "synctest bubble") }

// outsideBubble calls f outside the caller's bubble of package synctest, if there is one. The goroutines
// of the trace are never durably blocked, so inside a bubble they would stop its virtual time.
func outsideBubble(f func()) {
	if !inBubble() {
		f()
		return
	}
	// Cleanup functions run outside any bubble. Unlike a channel, a mutex works across its border.
	var pending sync.Mutex
	pending.Lock()
	runtime.AddCleanup(new([64]byte), func(f func()) {
		defer pending.Unlock()
		f()
	}, f)
	for !pending.TryLock() {
		runtime.GC()
	}
}
