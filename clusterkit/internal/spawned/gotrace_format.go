package spawned

// A trace is a header, and then generations. A generation is a series of batches, each from one thread,
// and an end mark. An event in a batch is a type byte, followed by a fixed number of varints. The first
// of them is a timestamp. Go defines the format in its package internal/trace/tracev2.

// headerPrefix begins a header such as "go 1.26 trace". The decoder also tries later versions, and
// fails at the first event that it does not know.
const headerPrefix = "go 1."

type eventType byte

// These types begin a write of the runtime.
const (
	eventBatch        eventType = 1 // generation, thread, timestamp, length
	experimentalBatch eventType = 49
	endOfGeneration   eventType = 52
)

// These types begin a batch that holds a table instead of events.
const (
	stackTable  eventType = 2
	stringTable eventType = 4
	cpuSamples  eventType = 6
	clockSync   eventType = 50
)

// These types begin an entry of a table. A number and a length follow.
const (
	stackEntry  eventType = 3 // then for each frame: program counter, function, file, line
	stringEntry eventType = 5 // then the bytes
)

// These events start or end a goroutine, or change which one a thread runs.
const (
	goCreate            eventType = 14
	goCreateSyscall     eventType = 15 // a thread of C calls Go
	goStart             eventType = 16
	goDestroy           eventType = 17
	goDestroySyscall    eventType = 18
	goStop              eventType = 19
	goBlock             eventType = 20 // timestamp, reason, stack
	goSyscallEndBlocked eventType = 24
	goStatus            eventType = 25 // timestamp, goroutine, thread, status
	goSwitch            eventType = 45 // this and the next two are for iter.Pull
	goSwitchDestroy     eventType = 46
	goCreateBlocked     eventType = 47
	goStatusStack       eventType = 48
)

// In these states of goStatus, a goroutine has a thread.
const (
	statusRunning = 2
	statusSyscall = 3
)

const maxArguments = 5

// argumentCounts is 0 for an unknown type.
var argumentCounts = [256]int{
	goCreate:            4,
	goCreateSyscall:     2,
	goStart:             3,
	goDestroy:           1,
	goDestroySyscall:    1,
	goStop:              3,
	goBlock:             3,
	goSyscallEndBlocked: 1,
	goStatus:            4,
	goSwitch:            3,
	goSwitchDestroy:     3,
	goCreateBlocked:     4,
	goStatusStack:       5,

	// The decoder skips the other events.
	9: 3, 10: 3, 11: 1, 12: 4, 13: 3, // processors
	21: 4, 22: 3, 23: 1, // wakeups and system calls
	26: 3, 27: 1, // stop-the-world pauses
	28: 2, 29: 3, 30: 2, 31: 2, 32: 2, 33: 3, 34: 2, 35: 2, 36: 1, 37: 2, 38: 2, // garbage collection
	39: 2, 40: 5, 41: 3, 42: 4, 43: 4, 44: 5, // annotations
}
