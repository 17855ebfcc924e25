package resp

import (
	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/resp/subscription"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// One message or one write may cause a push on thousands of connections at once. They share its memory,
// and each copies only the piece that it is sending.

const (
	// pushPiece is the size at which the encoded part of a push is sent.
	pushPiece = 8 << 10
	// pushMemory is more than a piece takes in the buffer of a client and in its outbox.
	pushMemory = 4 * pushPiece
)

// push sends the invalidations and messages that wait. It is called between commands, and does nothing
// while answers wait: a client keeps a value that arrives after its invalidation.
func (c *client) push() {
	if len(c.answers) > 0 {
		return
	}
	if c.tracking != nil {
		c.pushInvalidations()
	}
	if c.redirected.Waiting() {
		c.pushRedirected()
	}
	if c.subscriptions.Active() && !c.quit {
		c.subscriptions.SendMessages()
	}
}

// encodePush appends a push in the client's version of the protocol. Its items are no lists.
func (c *client) encodePush(push subscription.Push) {
	c.beginPush(len(push))
	for i := range push {
		if item := &push[i]; item.Kind == message.Bulk {
			encodeInPieces(c, item.Bytes)
		} else {
			c.encode(item)
		}
	}
}

// encodeInvalidation appends a push of some words and a list of keys. Without keys, it invalidates all.
func (c *client) encodeInvalidation(keys []string, words ...string) {
	c.beginPush(len(words) + 1)
	for _, word := range words {
		encodeInPieces(c, word)
	}
	if len(keys) == 0 {
		c.encode(&reply{Kind: message.Nil})
		return
	}
	c.header('*', int64(len(keys)))
	for _, key := range keys {
		encodeInPieces(c, key)
	}
}

func (c *client) beginPush(items int) {
	c.getsPushes = true
	kind := byte('*')
	if c.version3 {
		kind = '>'
	}
	c.header(kind, int64(items))
}

// encodeInPieces appends a value of a push, and sends each piece that is full.
func encodeInPieces[T string | []byte](c *client, value T) {
	c.header('$', int64(len(value)))
	for pieces := 0; len(c.out)+len(value) > pushPiece; pieces++ {
		room := max(0, pushPiece-len(c.out))
		c.out = append(c.out, value[:room]...)
		value = value[room:]
		c.flush()
		if c.broken {
			return
		}
		c.subscriptions.NoteProgress()
		if pieces%(valuePiece/pushPiece) == 0 { // or publishers, which read as much in a round, would outrun it
			c.pause()
		}
	}
	c.out = append(c.out, value...)
	c.out = append(c.out, '\r', '\n')
}
