package admission

import (
	"cmp"
	"math"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/memory"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// Config is what a node can afford for requests. Sizes are in bytes.
type Config struct {
	// Limits are those of one large request. Default [limits.Large].
	Limits *limits.Request
	// LargeAtOnce is how many large requests the node executes at a time. Default 1.
	LargeAtOnce int
	// InputBytes and ReplyBytes are the sizes of the quotas for small requests. The default is no limit.
	InputBytes, ReplyBytes int
	// BinaryBytes limits the running requests of binary connections, and also their buffers. Default
	// [memory.MaxBuffers].
	BinaryBytes int
}

// Controller has all that the requests of one node compete for. It is safe for concurrent use, and its exported
// fields never change.
type Controller struct {
	// Limits are those of one large request on this node.
	Limits *limits.Request
	// Input counts the small requests that are arriving or running. Replies counts what they read, and their
	// responses. A request that either quota rejects continues in the pool.
	Input, Replies *Quota
	Window         *Window
	// Executing has a slot for each large request that this node coordinates, and Forwarding for each that
	// it has sent to another node. With one semaphore for both, two nodes that forward large requests to
	// each other would deadlock.
	Executing, Forwarding Semaphore
	// Partitions admits the requests of binary connections, and BinaryBuffers counts their buffers.
	Partitions    *Partitions
	BinaryBuffers *Buffers

	// turns limits the large HTTP requests whose JSON is in memory together with its decoded form.
	turns Semaphore

	// mu guards the pool, the holders of all [Buffers], and the fields of reservations that say so.
	mu   sync.Mutex
	pool pool
}

// New returns the controller of a node.
func New(config Config) *Controller {
	atOnce := max(1, config.LargeAtOnce)
	binaryBytes := cmp.Or(config.BinaryBytes, memory.MaxBuffers)
	c := &Controller{
		Limits:     cmp.Or(config.Limits, &limits.Large),
		Input:      NewQuota(cmp.Or(config.InputBytes, math.MaxInt)),
		Replies:    NewQuota(cmp.Or(config.ReplyBytes, math.MaxInt)),
		Window:     NewWindow(),
		Executing:  make(Semaphore, atOnce),
		Forwarding: make(Semaphore, atOnce),
		Partitions: &Partitions{limit: binaryBytes},
		turns:      make(Semaphore, atOnce),
	}
	c.BinaryBuffers = c.NewBuffers(int64(binaryBytes))
	c.pool = newPool(c.Limits.Arguments, atOnce)
	return c
}

// LargeAtOnce returns how many large requests the node executes at a time.
func (c *Controller) LargeAtOnce() int { return cap(c.Executing) }

// Pooled returns how many bytes all reservations hold of the pool.
func (c *Controller) Pooled() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pool.bytes()
}
