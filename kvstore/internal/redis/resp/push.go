package resp

import (
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// One message or one write may cause a push on thousands of connections at once. They share its memory,
// and each copies only the piece that it is sending.

const (
	// pushPiece is the size at which the encoded part of a push is sent.
	pushPiece = 8 << 10
	// pushMemory is more than a piece takes in the buffer of a client and in its outbox. It does not
	// count as memory of the client, since the number of connections limits it. Otherwise, one message to
	// many subscribers would use up the memory, and the server would evict other clients for it.
	pushMemory = 4 * pushPiece
)

// encodePush appends a push in the client's version of the protocol. Its items are no lists.
func (w *writer) encodePush(push Push) {
	w.beginPush(len(push))
	for i := range push {
		if item := &push[i]; item.Kind == message.Bulk {
			encodeInPieces(w, item.Bytes)
		} else {
			w.encode(item)
		}
	}
}

// encodeInvalidation appends a push of some words and a list of keys. Without keys, it invalidates all.
func (w *writer) encodeInvalidation(keys []string, words ...string) {
	w.beginPush(len(words) + 1)
	for _, word := range words {
		encodeInPieces(w, word)
	}
	if len(keys) == 0 {
		w.encode(&reply{Kind: message.Nil})
		return
	}
	w.header('*', int64(len(keys)))
	for _, key := range keys {
		encodeInPieces(w, key)
	}
}

// invalidate sends the invalidation of some keys. Without keys, it invalidates all.
func (w *writer) invalidate(keys []string) { w.encodeInvalidation(keys, "invalidate") }

func (w *writer) beginPush(items int) {
	w.uncounted = pushMemory
	kind := byte('*')
	if w.version3 {
		kind = '>'
	}
	w.header(kind, int64(items))
}

// encodeInPieces appends a value of a push, and sends each piece that is full.
func encodeInPieces[T string | []byte](w *writer, value T) {
	w.header('$', int64(len(value)))
	for pieces := 0; len(w.buf)+len(value) > pushPiece; pieces++ {
		room := max(0, pushPiece-len(w.buf))
		w.buf = append(w.buf, value[:room]...)
		value = value[room:]
		w.flush()
		if w.broken {
			return
		}
		w.client.features.subscriptions.NoteProgress()
		if pieces%(valuePiece/pushPiece) == 0 { // or publishers, which read as much in a round, would outrun it
			w.pause()
		}
	}
	w.buf = append(w.buf, value...)
	w.buf = append(w.buf, '\r', '\n')
}
