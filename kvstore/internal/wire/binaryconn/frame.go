// Package binaryconn implements both ends of a binary connection: one TCP connection that carries
// the requests of many callers in the store's own binary protocol. The Go client opens one to each
// node that it uses, and a node opens one to each node to which it forwards requests.
//
// A binary connection begins as an HTTP request for [Path], so it has the port, the TLS and the
// login of the HTTP API. That path and the headers of the handshake contain the word "stream". They
// have nothing to do with the streams of Redis.
//
// Messages that are ready together share a system call, and responses come in any order. A large
// message is sent in parts, between which the small ones pass. A frame is
//
//	kind (1) | ID of the request (8) | length (4) | at most 32 KiB
//
// Each request is one RPC. A forwarded SET takes this path:
//
//  1. conn.go: [Conn.Send] queues the request, and [Conn.Flush] writes it with writer.go.
//  2. serve.go: [Served.Serve] reads it with frame.go, and passes it to the [Handler].
//  3. serve.go: [Incoming.Respond] queues the response, which is written at the end of the round.
//  4. conn.go: the connection wakes the caller, which takes the result with [Call.Response].
//
// multipart.go has the messages that need several frames, pipeline.go the additions for pipelines,
// ping.go the heartbeats, slow.go what keeps a slow client from delaying others, and explain.go how a
// primary reports why a forwarded request was slow.
package binaryconn

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// kind is the type of a frame. Package protocol says how to add one.
type kind byte

// [reader.next] returns these kinds, which are never sent.
const (
	// incomplete is a part that does not end its message.
	incomplete kind = 0
	// discarded is the end of a message for which there was no memory.
	discarded = inParts
)

const (
	// kindRequest has flags (1), the timeout in milliseconds (4), and a request of package message.
	kindRequest kind = iota + 1
	// kindResponse has a response of package message.
	kindResponse
	// kindPlaced says that a request of a pipeline has its position in the log. It has the size of the
	// response (4).
	kindPlaced
	// kindFlush says that a pipeline has ended.
	kindFlush
	// kindPing has the version of the client's [Routes] as its ID. kindPong has newer ones in JSON,
	// or nothing.
	kindPing
	kindPong
	// kindGoodbye asks the client to send no more requests, and to close the connection after the
	// last response.
	kindGoodbye
	// kindExplanation has the waits of a request. It precedes kindPlaced or kindResponse.
	kindExplanation

	// inParts is added to the kind of all frames of a large message, and unfinished to all but its
	// last. The parts of two messages never alternate.
	inParts    kind = 0x80
	unfinished kind = 0x40
)

const (
	headerBytes = 1 + 8 + 4
	frameBytes  = 32 << 10
	// The limits of messages are above those of requests and replies, which give better errors.
	// Only a node may send a request above maxRequestBytes: see [Served.TrustAsNode].
	maxRequestBytes      = 4 << 20
	maxLargeRequestBytes = 3 * limits.MaxData / 2
	maxAnswerBytes       = 3 * limits.MaxData
	writeTimeout         = 30 * time.Second
)

var le = binary.LittleEndian

func appendFrame(dst []byte, k kind, id uint64, body []byte) []byte {
	dst = append(dst, byte(k))
	dst = le.AppendUint64(dst, id)
	dst = le.AppendUint32(dst, uint32(len(body)))
	return append(dst, body...)
}

// reader splits a connection into messages. It allocates memory only for data that have arrived.
type reader struct {
	*bufio.Reader
	// limit is the size of the largest message.
	limit     int
	multipart assembler
}

// next reads a frame. The kind is [incomplete] if that does not end a message. The caller owns the body.
func (r *reader) next() (k kind, id uint64, body []byte, err error) {
	header, err := r.Peek(headerBytes)
	if err != nil {
		return 0, 0, nil, err
	}
	k = kind(header[0])
	id = le.Uint64(header[1:])
	size := int(le.Uint32(header[9:]))
	total := size
	if k&(inParts|unfinished) != 0 {
		total += r.multipart.bytes
	}
	if size > frameBytes || total > r.limit {
		return 0, 0, nil, fmt.Errorf("a message of %d bytes is too large", total)
	}
	_, _ = r.Discard(headerBytes) // they are buffered
	body = make([]byte, size)
	if _, err := io.ReadFull(r, body); err != nil {
		return 0, 0, nil, err
	}
	if k&unfinished != 0 {
		return incomplete, 0, nil, r.multipart.add(body)
	}
	if k&inParts != 0 && r.multipart.discards {
		r.multipart = assembler{}
		return discarded, id, nil, nil
	}
	if k&inParts != 0 {
		body = r.multipart.join(body)
	}
	return k &^ inParts, id, body, nil
}

// complete reports whether next returns without waiting.
func (r *reader) complete() bool {
	header, _ := r.Peek(min(headerBytes, r.Buffered()))
	return len(header) == headerBytes && r.Buffered()-headerBytes >= int(le.Uint32(header[9:]))
}
