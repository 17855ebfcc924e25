package command

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// The internal commands behind objects: Go values of an application that are stored under a key, and
// whose methods run on the key's primary. Each command must be alone in its request. Its sender can
// retry it, and the method still takes effect only once.
const (
	// Call runs a method that a client calls. Its arguments are the object's key, a caller, the number
	// of the call, the method and its argument.
	//
	// A caller is a random name under which a client makes one call at a time, with rising numbers.
	// The partition stores the number and the response of each caller's last call. So if call 7 arrives
	// twice, the second gets the stored response. And however many calls a caller makes, their responses
	// take only one key.
	Call = "object.call"
	// Deliver runs a method that a timer has scheduled. Its arguments are the object's key, the key of
	// the delivery's receipt, and the key of the timer, which names the method.
	//
	// The receipt is a key which says that the method has run for this timer. It is stored in the same
	// log entry as the method's writes, and is empty, or says why the method has failed. Deliver replies
	// with its value.
	//
	// For example, a timer calls Remind on the object order:7, and the node that has sent Deliver
	// crashes before it can delete the timer. Another node delivers the timer again. That Deliver
	// finds the receipt, and does not run Remind. The receipt stays until package objects deletes it,
	// after the timer.
	Deliver = "object.deliver"
)

// OpCall is the [Spec.Op] of the commands that run a method of an object: [Call] and [Deliver].
const OpCall api.Op = "call"

// Invocation is the input for one run of a method of an application's object: see [Methods].
type Invocation struct {
	// Key is the key under which the object is stored.
	Key string
	// Value is the stored object, or nil if the key is absent. The method must not change these bytes.
	Value []byte
	// For a [Call], Method and Arg are the method's name and its argument. For a [Deliver], Timer is
	// the key of the timer that has both.
	Timer, Method string
	Arg           []byte
	// Read returns the value of another key, or nil if it is absent. It sees writes that are not
	// committed yet. The request has latched only the object, so the other key must be in the same
	// partition, and only this object's methods may write it.
	Read func(key string) ([]byte, error)
}

// MethodResult is what a method of an object has produced: the response for its caller, and the keys to
// write.
type MethodResult struct {
	Answer []byte
	// Writes may include other keys than the object's own, such as new timers. These must be in the
	// same partition. They are not latched, so it must not matter in which order this and other
	// requests write them.
	Writes []Write
}

// Write sets a key, or deletes it if Value is nil.
type Write struct {
	Key   string
	Value []byte
}

// Methods runs one method of an application's object, and returns what it wants to write. If it
// returns an error, none of the method's writes take effect.
type Methods func(Invocation) (MethodResult, error)

// Check returns an error if the result does not fit into a log entry.
func (r MethodResult) Check() error {
	// The entry also has a key which shows a retry that the method has run: the stored response of a [Call],
	// or the receipt of a [Deliver]. Leave room for it.
	const rememberedBytes = 4 * api.MaxKeyBytes
	size := len(r.Answer) + rememberedBytes
	largest := len(r.Answer) + binary.MaxVarintLen64
	for _, w := range r.Writes {
		size += cost(effect.Effect{Value: w.Value}) + 2*len(w.Key)
		largest = max(largest, len(w.Value))
	}
	switch {
	case largest > limits.Small.Value:
		return api.Errorf(api.CodeTooLarge, "the object, the result or a timer has %d bytes, at most %d are allowed: divide it among several objects", largest, limits.Small.Value)
	case size > limits.Small.Written:
		return api.Errorf(api.CodeTooLarge, "the object, the result and the timers have %d bytes together, at most %d are allowed: do less in one call", size, limits.Small.Written)
	default:
		return nil
	}
}

// callerKey returns the stored key under which a partition keeps the number and the response of a
// caller's last call: see [Call].
func callerKey(caller []byte) []byte { return append([]byte{callerSpace}, caller...) }

// addCall checks a [Call] or a [Deliver], and records it in the request.
func (r *Request) addCall(args message.Args) error {
	r.Calls = true
	switch {
	case len(r.Commands) > 1:
		return reject("commands: %s must be the only one", args[0])
	case string(args[0]) == Deliver:
		return nil
	case len(args[2]) == 0 || len(args[2]) > kvwire.MaxClientBytes || len(args[3]) != 8:
		return reject("caller: use 1 to %d random bytes, and a big-endian number of 8 bytes", kvwire.MaxClientBytes)
	}
	r.record.key = callerKey(args[2])
	return nil
}

// call implements [Call].
func call(tx *Tx, args message.Args) (message.Reply, error) {
	key := callerKey(args[2])
	number := args[3]
	// key has the number and the response of this caller's previous call, so that a retry of that call
	// gets the same answer: see [Call]. It expires after [api.RememberedFor], to free the space.
	//
	// Read it from the source, because [Tx.read] would lower [Outcome.ValidUntil] to that expiry. If
	// the key then expired while the method ran, the primary would evaluate the request again, and so
	// run the method a second time.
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
			return message.Reply{}, reject("number: the caller has made a later call")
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

// maxReceipt limits the bytes of a method's error message that [Deliver] stores and replies with.
const maxReceipt = 1 << 10

// deliver implements [Deliver].
func deliver(tx *Tx, args message.Args) (message.Reply, error) {
	receipt, err := tx.GetString(args[2])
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
	return bytes.Clone(item.Data), item.Need([]byte(key), valuetype.String)
}

// invoke runs a method on the object that is stored under a key, and records its writes in tx. The
// object keeps its expiry.
func (tx *Tx) invoke(key []byte, in Invocation) (answer []byte, err error) {
	item, err := tx.GetString(key)
	if tx.failure != nil {
		return nil, tx.failure
	}
	if err != nil {
		return nil, err
	}
	if tx.host.Methods == nil {
		return nil, reject("the primary of %q runs a program without objects: start the application on all nodes", key)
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
