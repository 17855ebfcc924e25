package resp

import (
	"errors"
	"math"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// A divisible command does the same for each of its keys, as MGET and DEL do: see
// [command.Keys.Apart]. It runs atomically if it fits into one request, and otherwise in parts.

// mayNeedParts reports whether a divisible command might not fit into one request.
func mayNeedParts(cmd *row, a args) bool { return route.IsLarge(a) || !inSlot(cmd, a, a[1]) }

// dispatchDivisible adds such a command to the pipeline if it can, and otherwise executes it alone.
func dispatchDivisible(c *client, cmd *row, a args) (reply, error) {
	if c.features.inPipeline() && !route.IsLarge(a) {
		pipelineOf(c).addDivisible(cmd, a)
		return reply{}, errResponded
	}
	c.features.drainPipeline()
	c.admit(a)
	c.memory.lendScratch()
	return executeDivisible(c, a)
}

// executeDivisible tries the command as one request, and falls back to parts.
func executeDivisible(c *client, a args) (reply, error) {
	// More keys than a small transaction takes would need a large request, which costs more than twice as
	// much as the parts.
	if len(a)-1 <= limits.Small.Keys {
		replies, err := c.server.opts.Store.Do(&c.caller, message.Request{Commands: []args{a}})
		if !errors.Is(err, api.ErrTooLarge) {
			return takeReply(replies, err), err
		}
		if command.Is(a[0], "MGET") {
			if err := checkValuesFit(c, a[1:]); err != nil {
				return reply{}, err
			}
		}
	}
	c.memory.releaseScratch() // the parts run concurrently
	return executeInParts(c, a)
}

// checkValuesFit returns an error if the values of some keys are too large for one reply. It reads only
// their sizes.
func checkValuesFit(c *client, keys args) error {
	var request message.Request
	for _, key := range keys {
		request.Commands = append(request.Commands, args{[]byte("STRLEN"), key})
	}
	sizes, _ := c.server.opts.Store.Do(&c.caller, request) // after an error, collect still enforces the limit
	var total int64
	for _, size := range sizes {
		total += size.Int
	}
	return c.server.checkCollected(int(min(total, math.MaxInt32)))
}

// executeInParts executes a divisible command in parts, each of which has keys of one partition.
func executeInParts(c *client, a args) (reply, error) {
	return c.server.opts.Parts.Spread(&c.caller, a, c.memory.collect)
}
