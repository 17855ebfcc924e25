// Package blocking lets commands such as BLPOP wait for an element, on keys of any partitions.
//
// The client's node waits, and holds no latch meanwhile. The primary of each key keeps a line of the
// waiters in memory, and gives the first one a turn when a commit has left an element. With a turn,
// the client's node has the primary execute the ordinary command for that one key. So a lost or wrong
// line changes only the order.
//
// That command has a request ID. If its answer is lost, the client's node repeats it until it knows
// the outcome. So a failover neither loses an element nor hands it out twice.
//
// A pop answers nil only if a primary has found each of its keys empty during the call.
package blocking

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/internal/base/gate"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
)

// Service serves the blocking commands of one node's clients, and keeps the lines of the keys that
// the node leads. Its methods may be called concurrently.
type Service struct {
	feature.Base
	core  *core.Core
	lines *lines
	// blocked counts the clients of this node that wait.
	blocked     atomic.Int64
	remoteLines remoteLines
	sizeReads   sizeReads
	// commandSlots are for pops and XREAD. Reads of sizes have their own, because a pop includes one.
	commandSlots slots
	readSlots    slots
	// tickets is the number of the last ticket.
	tickets atomic.Uint64
	ids     requestIDs

	// running ends with Close, and waitsAllowed also with EndWaits.
	running      context.Context
	stop         context.CancelFunc
	waitsAllowed context.Context
	endWaits     context.CancelFunc
	// requests counts the commands and the calls of other nodes, and waitCalls what they leave behind.
	requests  gate.Gate
	waitCalls sync.WaitGroup
}

// ErrStopping is returned when the node stops. The command has taken no element.
var ErrStopping = api.Errorf(api.CodeUnavailable, "this node stops: wait on another node")

// New returns the service of a node. The caller closes it before the core.
func New(c *core.Core) (*Service, error) {
	s := &Service{core: c, lines: newLines()}
	s.sizeReads.running = map[string]*sizeRead{}
	s.sizeReads.next = map[string]*sizeRead{}
	s.remoteLines.latest = map[lineID]context.Context{}
	s.running, s.stop = context.WithCancel(context.Background())
	s.waitsAllowed, s.endWaits = context.WithCancel(s.running)
	c.Replicas.OnCommit(s.lines.committed)
	gauge := prometheus.GaugeOpts{Name: "blocked_clients", Help: "Clients of this node that wait in a command such as BLPOP."}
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
