package pubsub

import (
	"bytes"
	"encoding/binary"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Kind is the kind of a subscription.
type Kind uint8

// The kinds. Their numbers travel between nodes.
const (
	// Channel receives the messages of PUBLISH for one name.
	Channel Kind = iota
	// Pattern receives the messages of PUBLISH for all names that match a glob pattern.
	Pattern
	// Shard receives the messages of SPUBLISH for one name.
	Shard

	kindCount
)

// Message is a published message. All its receivers on a node share it.
type Message struct {
	// Kind is Channel or Shard.
	Kind    Kind
	Channel []byte
	Payload []byte

	// about is the key that a keyspace notification is about, and nil in other messages. A subscriber
	// gets the notification only if it may read that key.
	about *changedKey
	// holders is a reference count, for the node's account of its memory. It counts each [topic] that
	// has the message queued, and each connection that is sending it.
	holders int
}

// NewMessage returns a message with copies of the channel and the payload.
func NewMessage(kind Kind, channel, payload []byte) *Message {
	both := bytes.Join([][]byte{channel, payload}, nil)
	return &Message{Kind: kind, Channel: both[:len(channel)], Payload: both[len(channel):]}
}

// messageOverhead is about the memory of a message without its channel and its payload.
const messageOverhead = 128

// Size returns about the memory of the message.
func (m *Message) Size() int { return messageOverhead + len(m.Channel) + len(m.Payload) }

// batch is the messages that a node sends to another in one call, with the sender's count of lost
// messages. In its encoding, numbers are varints, and bytes begin with their length:
//
//	batch   = node | incarnation | link | losses | message ...
//	message = kind | channel | payload
type batch struct {
	from     sender
	losses   lossCount
	messages []*Message
}

// sender identifies a node in one of its sessions with the Raft leader. Incarnation is the number of
// the session. It rises when the node restarts, or returns after it was taken for dead.
type sender struct {
	Node        string `json:"node"`
	Incarnation uint64 `json:"incarnation"`
}

// lossCount says how many messages one node has failed to send to another. Link is a random ID of the
// sender's [link]. It changes when the sender restarts, which tells the receiver that Count has begun
// at zero again.
type lossCount struct {
	Link  uint64 `json:"link"`
	Count uint64 `json:"count"`
}

func encodeBatch(b batch) ([]byte, error) {
	out := message.AppendBytes(nil, b.from.Node)
	out = binary.AppendUvarint(out, b.from.Incarnation)
	out = binary.AppendUvarint(out, b.losses.Link)
	out = binary.AppendUvarint(out, b.losses.Count)
	for _, m := range b.messages {
		out = append(out, byte(m.Kind))
		out = message.AppendBytes(out, m.Channel)
		out = message.AppendBytes(out, m.Payload)
	}
	return out, nil
}

// decodeBatch decodes a batch, and copies each message out of the input. Otherwise one message that
// waits for a slow subscriber would keep the whole batch in memory.
func decodeBatch(in []byte) (batch, error) {
	d := message.NewDecoder(in)
	var b batch
	b.from = sender{Node: string(d.Bytes()), Incarnation: d.Unsigned()}
	b.losses = lossCount{Link: d.Unsigned(), Count: d.Unsigned()}
	for d.More() {
		kind := Kind(d.Byte())
		if kind != Channel && kind != Shard || len(b.messages) == maxBatchMessages {
			return batch{}, message.ErrInvalid
		}
		channel := d.Bytes()
		payload := d.Bytes()
		b.messages = append(b.messages, NewMessage(kind, channel, payload))
	}
	return b, d.End()
}

// batchAnswer is the answer to a batch.
type batchAnswer struct {
	// Receivers has, for each message of the batch, the number of subscriptions on this node that have
	// received it.
	Receivers []int `json:"receivers"`
	// Quiet says that the node has no subscribers, so the sender can stop sending. The node calls
	// [listenEndpoint] before it accepts a subscriber again.
	Quiet bool `json:"quiet,omitempty"`
}
