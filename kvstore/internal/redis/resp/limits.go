package resp

import (
	"fmt"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/resp/input"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file words the errors for commands and replies that exceed a limit on their size.

// errSkipped returns the error for a command that the reader has skipped with err.
func errSkipped(c *client, err error) refusal {
	bytes := c.server.opts.Admission.Limits.Arguments
	switch {
	case c.needsLogin():
		return command.Limit + "the command is too large: send AUTH first"
	case err == input.ErrLongArgument: //nolint:errorlint // it is never wrapped
		return refusal(fmt.Sprintf(command.Limit+"the command is too large: a value may have at most %d bytes", limits.MaxValue))
	case c.features.transaction != nil:
		return c.server.errTransactionBytes(c.features.transaction.bytes + c.in.SkippedBytes())
	default:
		text := fmt.Sprintf("the command is too large: its arguments may have at most %d bytes in total", bytes)
		return c.server.errLimit(text, c.in.SkippedBytes(), limits.Large.Arguments)
	}
}

// errTransactionBytes returns the error for a transaction whose arguments have at least some bytes.
func (s *Server) errTransactionBytes(bytes int) refusal {
	text := fmt.Sprintf("the transaction is too large: its arguments may have at most %d bytes in total: "+splitTransaction, s.opts.Admission.Limits.Arguments)
	return s.errLimit(text, bytes, limits.Large.Arguments)
}

// errLimit returns the error for a limit that depends on the memory of the node. needed and usual are as in
// [message.ExplainLimit].
func (s *Server) errLimit(text string, needed, usual int) refusal {
	e := message.ExplainLimit(s.opts.Admission.Limits, api.Errorf(api.CodeTooLarge, "%s", text), needed, usual)
	return refusal(command.Limit + e.Message)
}

const noMemoryText = "the answer does not fit into the memory for clients: ask for fewer keys, or use SCAN"

// collectedReplies limits a reply that is collected in parts, as that of KEYS is, on a node with little
// memory. It may be this many times as large as the reply to one request.
const collectedReplies = 4

// checkCollected returns an error if a reply that is collected in parts may not have this size.
func (s *Server) checkCollected(bytes int) error {
	opts := &s.opts
	most := min(opts.MaxMemory, collectedReplies*int64(opts.Admission.Limits.Answer))
	if bytes > maxHeld && int64(bytes) > most {
		return s.errLimit(noMemoryText, bytes, int(opts.MaxMemory))
	}
	return nil
}
