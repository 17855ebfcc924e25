package command

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/base/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// The commands that run a method of an application on the value of a key. Each is alone in its
// request, and can be repeated without running the method again.
const (
	// Call takes the key, a caller, the number of the call, the method and its argument. The partition
	// remembers the last answer for each caller. So a caller that makes one call after the other
	// takes one key, however many calls it makes.
	Call = "object.call"
	// Deliver takes the key, the key of a receipt, and the key of the timer that names the method. It
	// replies with the receipt, which is empty or says why the method has failed. The receipt stays
	// until a client deletes it.
	Deliver = "object.deliver"
)

// OpCall is the operation that these commands count as.
const OpCall api.Op = "call"

// Invocation is what a method gets.
type Invocation struct {
	Key string
	// Value is nil if the key is absent. The method does not change it.
	Value []byte
	// Timer is set for [Deliver], and Method and Arg for [Call].
	Timer, Method string
	Arg           []byte
	// Read returns the value of another key, or nil, with the writes that are not committed yet. That
	// key has no latch. So it must be in the same partition, and only calls on Key may write it.
	Read func(key string) ([]byte, error)
}

// MethodResult is what a method has done.
type MethodResult struct {
	Answer []byte
	// Writes may have other keys than that of the invocation. These are in the same partition, and have
	// no latches, so their order with the writes of other requests must not matter.
	Writes []Write
}

// Write sets a key, or deletes it if Value is nil.
type Write struct {
	Key   string
	Value []byte
}

// Methods runs a method. After an error, the command has had no effect.
type Methods func(Invocation) (MethodResult, error)

// Check returns an error if the result does not fit into a log entry.
func (r MethodResult) Check() error {
	const rememberedBytes = 4 * api.MaxKeyBytes // a receipt, or the key of a caller
	size := len(r.Answer) + rememberedBytes
	largest := len(r.Answer) + binary.MaxVarintLen64
	for _, w := range r.Writes {
		size += cost(effect.Effect{Value: w.Value}) + 2*len(w.Key)
		largest = max(largest, len(w.Value))
	}
	switch {
	case largest > api.MaxValueBytes:
		return api.Errorf(api.CodeTooLarge, "the object, the result or a timer has %d bytes, at most %d are allowed: divide it among several objects", largest, api.MaxValueBytes)
	case size > maxEntry:
		return api.Errorf(api.CodeTooLarge, "the object, the result and the timers have %d bytes together, at most %d are allowed: do less in one call", size, maxEntry)
	default:
		return nil
	}
}

// callerKey returns the key of a caller's last answer.
func callerKey(caller []byte) []byte { return append([]byte{callerSpace}, caller...) }

// addCall checks a command that runs a method.
func (r *Request) addCall(args message.Args) error {
	r.Calls = true
	switch {
	case len(r.Commands) > 1:
		return refuse("commands: %s must be the only one", args[0])
	case string(args[0]) == Deliver:
		return nil
	case len(args[2]) == 0 || len(args[2]) > api.MaxClientBytes || len(args[3]) != 8:
		return refuse("caller: use 1 to %d random bytes, and a big-endian number of 8 bytes", api.MaxClientBytes)
	}
	r.answerKey = callerKey(args[2])
	return nil
}

// call implements [Call].
func call(tx *Tx, args message.Args) (message.Reply, error) {
	key := callerKey(args[2])
	number := args[3]
	// Tx.read would let the expiry of an old answer repeat the method.
	last, err := tx.source.Item(key, Want{Value: true, Latest: true})
	if err != nil {
		tx.failure = err
		return message.Reply{}, err
	}
	if last.Found && !last.Expired(tx.now.Clock) {
		if answer, same := bytes.CutPrefix(last.Data, number); same {
			return message.Value(answer), nil
		}
		if bytes.Compare(last.Data, number) > 0 {
			return message.Reply{}, refuse("number: the caller has made a later call")
		}
	}
	answer, err := tx.invoke(args[1], Invocation{Method: string(args[4]), Arg: bytes.Clone(args[5])})
	if err != nil {
		return message.Reply{}, err
	}
	tx.write(tx.storedEntry(key), effect.Effect{
		Kind:    effect.Set,
		Key:     key,
		Value:   append(bytes.Clone(number), answer...),
		Expires: tx.now.Clock + api.RememberedFor,
	})
	return message.Value(answer), nil
}

// maxReceipt limits the text of a failure.
const maxReceipt = 1 << 10

// deliver implements [Deliver].
func deliver(tx *Tx, args message.Args) (message.Reply, error) {
	receipt, err := tx.getString(args[2])
	if receipt.Found {
		return message.Value(receipt.Data), err
	}
	_, err = tx.invoke(args[1], Invocation{Timer: string(args[3])})
	if errors.Is(err, api.ErrUnavailable) {
		return message.Reply{}, err
	}
	var failure string
	if err != nil {
		failure = "failed: " + err.Error()
		failure = strings.ToValidUTF8(failure[:min(len(failure), maxReceipt)], "")
	}
	tx.Put(args[2], []byte(failure), 0)
	return message.Value(failure), nil
}

// readLatest implements [Invocation.Read].
func (tx *Tx) readLatest(key string) ([]byte, error) {
	item, err := tx.source.Item(appendKey(nil, tx.space, []byte(key)), Want{Value: true, Latest: true})
	if err != nil {
		tx.failure = err
		return nil, err
	}
	return bytes.Clone(item.Data), item.need(valuetype.String)
}

// invoke runs a method on the value of a key, and records its writes.
func (tx *Tx) invoke(key []byte, in Invocation) (answer []byte, err error) {
	item, err := tx.getString(key)
	if tx.failure != nil {
		return nil, tx.failure
	}
	if err != nil {
		return nil, err
	}
	if tx.host.Methods == nil {
		return nil, refuse("the primary of %q runs a program without objects: start the application on all nodes", key)
	}
	in.Key = string(key)
	in.Read = tx.readLatest
	if item.Found {
		in.Value = append([]byte{}, item.Data...)
	}
	result, err := tx.host.Methods(in)
	if tx.failure != nil {
		return nil, tx.failure
	}
	if err != nil {
		return nil, err
	}
	for _, w := range result.Writes {
		switch {
		case w.Value == nil:
			tx.Delete([]byte(w.Key))
		case w.Key == in.Key:
			tx.Put(key, w.Value, item.Expires)
		default:
			tx.Put([]byte(w.Key), w.Value, 0)
		}
	}
	return result.Answer, nil
}
