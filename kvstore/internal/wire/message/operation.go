package message

import (
	"encoding/binary"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// An operation is a command of package api. Its arguments are the key, the value, and the other
// fields in binary form.
const (
	// OperationPrefix begins the names of operations. Redis clients cannot send a name with a dot.
	OperationPrefix = "op."
	// OperationArgs is the number of arguments of an operation, with its name.
	OperationArgs = 4
)

const (
	flagKeepTTL = 1 << iota
	flagReport
)

// FromBatch translates a batch. The request shares the memory of its keys and values.
func FromBatch(b api.Batch) Request {
	r := Request{ID: b.ID, Commands: make([]Args, len(b.Commands))}
	for i := range b.Commands {
		r.Commands[i] = operationArgs(&b.Commands[i])
	}
	return r
}

// operationArgs encodes an operation. Its name and its binary fields share one allocation.
func operationArgs(c *api.Command) Args {
	var flags byte
	if c.KeepTTL {
		flags |= flagKeepTTL
	}
	if c.Report {
		flags |= flagReport
	}
	buf := make([]byte, 0, 32)
	buf = append(buf, OperationPrefix...)
	buf = append(buf, c.Op...)
	nameEnd := len(buf)
	buf = append(buf, flags)
	buf = binary.AppendVarint(buf, c.Delta)
	buf = binary.AppendVarint(buf, c.TTL)
	buf = AppendBytes(buf, c.If)
	buf = AppendBytes(buf, c.Version)
	return Args{buf[:nameEnd], c.Key, c.Value, buf[nameEnd:]}
}

// Operation returns the command that [FromBatch] has translated to args, but without its Op.
func Operation(args Args) (api.Command, error) {
	d := NewDecoder(args[3])
	flags := d.Byte()
	c := api.Command{
		Key:     args[1],
		Value:   args[2],
		KeepTTL: flags&flagKeepTTL != 0,
		Report:  flags&flagReport != 0,
		Delta:   d.Signed(),
		TTL:     d.Signed(),
		If:      api.Condition(d.Bytes()),
		Version: string(d.Bytes()),
	}
	return c, d.End()
}

// Results returns the results in the replies to operations.
func Results(replies []Reply) []api.Result {
	results := make([]api.Result, len(replies))
	for i := range replies {
		if r := replies[i].Result; r != nil {
			results[i] = *r
		}
	}
	return results
}

// FromResults is the inverse of [Results].
func FromResults(results []api.Result) []Reply {
	replies := make([]Reply, len(results))
	for i := range results {
		replies[i] = Reply{Kind: Result, Result: &results[i]}
	}
	return replies
}
