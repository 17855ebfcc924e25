package clients

import (
	"bytes"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const (
	// keptRequests is the length of each list of a node.
	keptRequests = 128
	// worstAge is how long a node keeps its slowest requests after newer ones have displaced them.
	worstAge = time.Hour
	// A request is notable from the threshold divided by notableDivisor. A node keeps it without logging it, because
	// the operator cannot lower the threshold for an incident that has passed.
	notableDivisor = 10
	// A wait is worth details from that time divided by detailDivisor.
	detailDivisor = 4
	// logInterval is the least time between two log lines.
	logInterval = time.Second
)

// Slow is a notable request that has ended.
type Slow struct {
	Sender Identity
	trace.Subject
	Took time.Duration
	// Received and Sent are the sizes of the request and its response, in bytes.
	Received, Sent int
	Err            error
	// Command is set for a Redis command that SLOWLOG should show.
	Command *Command
}

// Entry is a request that has reached the threshold. IDs increase by one.
type Entry struct {
	api.SlowRequest
	ID int
	// Command is nil if SLOWLOG does not show the request.
	Command *Command
}

// slowRequests are the latest notable requests of a node, the oldest first. They are two lists, so that the many
// below the threshold do not displace the few above it.
type slowRequests struct {
	mu    sync.Mutex
	above []Entry
	below []api.SlowRequest
	// worst has the slowest of the requests that have left above. Otherwise a flood of slightly slow requests
	// would displace the stall that has caused it.
	worst  []api.SlowRequest
	nextID int
	// loggedAt is the time of the last log line. skipped counts the slow requests since then.
	loggedAt time.Time
	skipped  int
}

// SetThreshold sets the time from which a request is slow. With 0, none is slow or notable.
func (m *Monitor) SetThreshold(d time.Duration) { m.threshold.Store(int64(d)) }

// Threshold returns the argument of [Monitor.SetThreshold].
func (m *Monitor) Threshold() time.Duration { return time.Duration(m.threshold.Load()) }

// IsSlow reports whether a request has reached the threshold.
func (m *Monitor) IsSlow(took time.Duration) bool {
	threshold := m.Threshold()
	return threshold > 0 && took >= threshold
}

// isNotable reports whether the node keeps a request.
func (m *Monitor) isNotable(took time.Duration) bool { return m.IsSlow(took * notableDivisor) }

// Detail returns the argument of [trace.Request.SetDetail] for a client's request.
func (m *Monitor) Detail() time.Duration {
	threshold := m.Threshold()
	if threshold <= 0 {
		return trace.Never
	}
	return max(threshold/notableDivisor/detailDivisor, 1)
}

// SlowRequests returns the latest and the slowest requests that were slow, and the latest that were only notable.
// The oldest are first.
func (m *Monitor) SlowRequests() (slow, belowThreshold []api.SlowRequest) {
	m.slow.mu.Lock()
	defer m.slow.mu.Unlock()
	m.slow.expireWorst(time.Now())
	slow = slices.Clone(m.slow.worst)
	for _, entry := range m.slow.above {
		slow = append(slow, entry.SlowRequest)
	}
	return slow, slices.Clone(m.slow.below)
}

// Report keeps a notable request with the waits in the trace, and logs it if it is slow.
func (m *Meter) Report(request Slow) {
	monitor := m.Conn.monitor
	request.Partition = monitor.partitionOf(request.Subject)
	entry := m.Conn.describe(request, m.Trace.Waits(request.Took))
	if !monitor.IsSlow(request.Took) {
		monitor.slow.addBelow(entry)
		return
	}
	if skipped, due := monitor.slow.addAbove(entry, request.Command); due {
		monitor.log(request, entry, skipped)
	}
}

// partitionOf returns the partition of a subject, or -1. A prefix or a pattern does not imply one.
func (m *Monitor) partitionOf(subject trace.Subject) int {
	listsKeys := subject.Op == "scan" || subject.Op == "keys"
	if subject.Partition >= 0 || listsKeys || len(subject.Key) == 0 || m.opts.Partition == nil {
		return subject.Partition
	}
	partition, err := m.opts.Partition(subject.Key)
	if err != nil {
		return -1
	}
	return partition
}

// describe returns a request as the API shows it. The result shares no memory with the request.
func (c *Conn) describe(request Slow, waits []trace.Wait) api.SlowRequest {
	node := c.monitor.opts.Node
	entry := api.SlowRequest{
		Time:          time.Now(),
		Node:          node,
		Sender:        c.sender(request.Sender),
		Op:            request.Op,
		Key:           bytes.Clone(request.Key[:min(len(request.Key), kvwire.MaxSlowKeyBytes)]),
		Truncated:     len(request.Key) > kvwire.MaxSlowKeyBytes,
		Database:      request.Database,
		RequestBytes:  request.Received,
		ResponseBytes: request.Sent,
		Seconds:       request.Took.Seconds(),
		Error:         codeOf(request.Err),
		Waits:         []api.Wait{},
	}
	entry.Name = strings.Clone(entry.Name)
	if request.Partition >= 0 {
		entry.Partition = "partition-" + strconv.Itoa(request.Partition)
	}
	for _, wait := range waits {
		cause := wait.On(node)
		entry.Waits = append(entry.Waits, api.Wait{Cause: cause.Kind.String(), Node: cause.Node, Seconds: wait.Took.Seconds()})
	}
	return entry
}

// codeOf returns only the code of an error, because its message may quote a value.
func codeOf(err error) api.Code {
	if err == nil {
		return ""
	}
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e.Code
	}
	return api.CodeBadRequest
}

func (s *slowRequests) addBelow(entry api.SlowRequest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.below = appendLatest(s.below, entry)
}

// addAbove keeps a slow request, and reports whether a log line is due. skipped is the number of those without one.
func (s *slowRequests) addAbove(entry api.SlowRequest, command *Command) (skipped int, due bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.above) == keptRequests {
		s.addWorst(s.above[0].SlowRequest, entry.Time)
	}
	s.above = appendLatest(s.above, Entry{SlowRequest: entry, ID: s.nextID, Command: command})
	s.nextID++
	if entry.Time.Sub(s.loggedAt) < logInterval {
		s.skipped++
		return 0, false
	}
	skipped = s.skipped
	s.skipped = 0
	s.loggedAt = entry.Time
	return skipped, true
}

// addWorst adds a request to s.worst, and drops the fastest if that is full. The caller holds s.mu.
func (s *slowRequests) addWorst(request api.SlowRequest, now time.Time) {
	s.worst = append(s.worst, request)
	s.expireWorst(now)
	if len(s.worst) <= keptRequests {
		return
	}
	fastest := 0
	for i := range s.worst {
		if s.worst[i].Seconds < s.worst[fastest].Seconds {
			fastest = i
		}
	}
	s.worst = slices.Delete(s.worst, fastest, fastest+1)
}

func (s *slowRequests) expireWorst(now time.Time) {
	for len(s.worst) > 0 && now.Sub(s.worst[0].Time) > worstAge {
		s.worst = s.worst[1:]
	}
}

func appendLatest[T any](list []T, entry T) []T {
	if len(list) == keptRequests {
		list = list[1:] // append moves the list when its array is used up
	}
	return append(list, entry)
}

func (m *Monitor) log(request Slow, entry api.SlowRequest, skipped int) {
	m.opts.Logger.Warn("slow request",
		"op", entry.Op,
		"partition", request.Partition,
		"took", request.Took,
		"err", request.Err,
		"waits", api.FormatWaits(entry.Waits),
		"api", entry.API,
		"client", entry.Address,
		"user", entry.User,
		"name", entry.Name,
		"db", entry.Database,
		"key", string(entry.Key),
		"request_bytes", entry.RequestBytes,
		"response_bytes", entry.ResponseBytes,
		"skipped", skipped,
	)
}
