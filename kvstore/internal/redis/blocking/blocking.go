// Package blocking lets commands such as BLPOP wait for an element, on keys of any partitions.
//
// A command that waits is a [waiter]. It waits on the node that its client is connected to, and holds
// no latch meanwhile. The primary of each key keeps the key's waiters in memory, in the order of their
// arrival: see [line]. When a commit leaves an element in the key, the primary gives the first waiter
// a turn, which is the permission to pop now. The client's node then has the primary execute the
// ordinary pop for that one key. Only that pop changes data. So a lost or wrong line changes only the
// order in which the waiters get elements.
//
// The pop has a request ID. If its answer is lost, the client's node repeats it until it knows the
// outcome. So a failover neither loses an element nor hands it out twice.
//
// A pop answers nil only if a primary has found each of its keys empty during the call.
//
// DESIGN.md in this folder has the rules and their reasons.
package blocking

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/internal/wait"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
)

// Service serves the blocking commands of one node's clients. For the keys whose primary is this node,
// it also keeps the waiters of all nodes in order (see [line]). Its methods may be called
// concurrently.
type Service struct {
	feature.Base
	core  *core.Core
	lines *lines
	// blocked counts the clients of this node that wait.
	blocked     atomic.Int64
	remoteLines remoteLines
	sizeReads   sizeReads
	// commandSlots limit the pops and XREADs that are in flight, and readSlots the calls of
	// [Service.sizes]. They are separate because a pop reads the size of its key while it holds a
	// slot. With one set, the pops could take all slots, and each would then wait for another.
	commandSlots slots
	readSlots    slots
	// tickets counts the waiters that this node has started. Each gets the next number for its
	// [ticket].
	tickets atomic.Uint64
	ids     requestIDs

	// running is cancelled by Close. waitsAllowed is cancelled by Close too, or earlier by EndWaits.
	running      context.Context
	stop         context.CancelFunc
	waitsAllowed context.Context
	endWaits     context.CancelFunc
	// requests counts the running commands of clients and calls of other nodes. waitCalls counts the
	// goroutines that wait at a primary for a command, which can outlive that command for a moment.
	// Close waits for both.
	requests  wait.Gate
	waitCalls sync.WaitGroup
}

// ErrStopping is returned when the node stops. The command has taken no element.
var ErrStopping = api.Errorf(api.CodeUnavailable, "this node stops: wait on another node")

// New returns the service of a node. The caller closes it before the core.
func New(c *core.Core) (*Service, error) {
	s := &Service{core: c, lines: newLines()}
	s.commandSlots.Slots = slotsPerPartition
	s.readSlots.Slots = slotsPerPartition
	s.sizeReads.running = map[string]*sizeRead{}
	s.sizeReads.next = map[string]*sizeRead{}
	s.remoteLines.latest = map[lineID]context.Context{}
	s.running, s.stop = context.WithCancel(context.Background())
	s.waitsAllowed, s.endWaits = context.WithCancel(s.running)
	c.Replicas.OnCommit(s.lines.committed)
	gauge := prometheus.GaugeOpts{Name: "blocked_clients", Help: "Clients of this node that are blocked in a command such as BLPOP."}
	return s, c.Metrics.Register(prometheus.NewGaugeFunc(gauge, func() float64 { return float64(s.Blocked()) }))
}

// Blocked returns the number of this node's clients that wait.
func (s *Service) Blocked() int { return int(s.blocked.Load()) }

// EndWaits ends all waits, now and in the future.
func (s *Service) EndWaits() { s.endWaits() }

// Close interrupts the commands, and waits for them.
func (s *Service) Close() {
	s.stop()
	s.requests.Close()
	s.waitCalls.Wait()
}
