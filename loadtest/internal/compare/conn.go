package compare

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

const (
	// waitMillis is how long WAIT waits for the replicas of Valkey.
	waitMillis = 20_000
	// readAheadBytes is what a connection buffers beyond one value.
	readAheadBytes = 32 << 10
	// maxBufferedValue limits that buffer. With a whole value of 500 kB for each of 1,000 connections, page
	// faults and cache misses in this process would take more time than the servers need.
	maxBufferedValue = 32 << 10
)

var errNotOnDisks = errors.New("WAIT reports that a write is not on three disks")

// conn is a connection with the Redis protocol, for one goroutine. It allocates
// nothing for a command that succeeds.
type conn struct {
	socket net.Conn
	in     *bufio.Reader
	// out has the commands that have not been sent yet.
	out []byte
	// awaited has an entry for each reply that the next commit reads: the key of a GET, or "" for
	// a SET or an MSET.
	awaited []string
	// needsWait makes a commit of writes end with [waitForReplicas].
	needsWait bool
}

// dial connects to a server and logs in. The connection closes when ctx ends, so
// its commands need no deadlines.
func (s *servers) dial(ctx context.Context, addr string) (*conn, error) {
	c := &conn{needsWait: s.needsWait}
	var err error
	if s.login.Token != "" {
		c.socket, err = s.login.DialTLS(ctx, new(net.Dialer), addr)
	} else {
		c.socket, err = new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { c.socket.Close() })
	c.in = bufio.NewReaderSize(c.socket, min(s.valueBytes, maxBufferedValue)+readAheadBytes)
	if s.login.Token != "" {
		_, err = c.do("AUTH", s.login.Token)
	}
	return c, err
}

// do executes a command whose reply is no array. The reply is valid until the next
// call, and nil for a null reply.
func (c *conn) do(words ...string) ([]byte, error) {
	c.queue(words...)
	if err := c.send(); err != nil {
		return nil, err
	}
	return c.reply()
}

// number executes a command whose reply is a number, or begins with the length of an
// array. A null reply is 0.
func (c *conn) number(words ...string) (int, error) {
	reply, err := c.do(words...)
	if err != nil || reply == nil {
		return 0, err
	}
	return strconv.Atoi(string(reply))
}

// loadScript returns the digest by which EVALSHA runs a script.
func (c *conn) loadScript(source string) (string, error) {
	digest, err := c.do("SCRIPT", "LOAD", source)
	return string(digest), err
}

// queueSet adds a SET to those that [conn.commit] executes.
func (c *conn) queueSet(key string, value []byte) {
	c.out = appendWord(appendWord(append(c.out, "*3\r\n$3\r\nSET\r\n"...), key), value)
	c.awaited = append(c.awaited, "")
}

// queueGet is like [conn.queueSet] for a GET.
func (c *conn) queueGet(key string) {
	c.queue(string(get), key)
	c.awaited = append(c.awaited, key)
}

// queueMSet is like [conn.queueSet] for an MSET.
func (c *conn) queueMSet(keys []string, values valueBuffer) {
	c.out = appendLength(c.out, '*', 1+2*len(keys))
	c.out = appendWord(c.out, string(mset))
	for _, key := range keys {
		c.out = appendWord(c.out, key)
		c.out = appendWord(c.out, values.of(key))
	}
	c.awaited = append(c.awaited, "")
}

// waitForReplicas makes Valkey respond when the earlier writes of a connection are on three
// disks. With appendfsync always, a replica sends its position only after it has synced.
//
// WAITAOF promises the same, but is slower and can stall. The replica composes its reply
// before that sync, so the reply has the synced position of the previous writes. The new
// one follows when another client asks, or else up to a second later.
var waitForReplicas = []string{"WAIT", strconv.Itoa(localcluster.ValkeyReplicas), strconv.Itoa(waitMillis)}

// commit sends the queued commands at once. It returns nil if all writes are acknowledged, and all
// reads have the right value.
func (c *conn) commit(keys *keySpace) error {
	awaited := c.awaited
	c.awaited = c.awaited[:0]
	waits := c.needsWait && slices.Contains(awaited, "")
	if waits {
		c.queue(waitForReplicas...)
	}
	if err := c.send(); err != nil {
		return err
	}
	failure := c.checkReplies(keys, awaited)
	if waits && !errors.Is(failure, timing.ErrBroken) {
		return cmp.Or(c.readWait(), failure)
	}
	return failure
}

// checkReplies reads a reply for each entry of a list like [conn].awaited.
func (c *conn) checkReplies(keys *keySpace, awaited []string) (failure error) {
	for _, key := range awaited {
		var err error
		if key == "" {
			err = c.checkAcknowledgement()
		} else {
			err = c.checkReply(keys, key)
		}
		if errors.Is(err, timing.ErrBroken) {
			return err
		}
		failure = cmp.Or(failure, err)
	}
	return failure
}

func (c *conn) checkAcknowledgement() error {
	reply, err := c.reply()
	if err == nil && string(reply) != "OK" {
		return fmt.Errorf("the reply to SET is %.40q", reply)
	}
	return err
}

// exec sends a queued MULTI with n commands and its EXEC. It returns nil if all were executed.
func (c *conn) exec(n int) error {
	failure := c.send()
	for range 1 + n {
		_, err := c.reply()
		failure = cmp.Or(failure, err)
	}
	length, err := c.reply()
	if err != nil || string(length) != strconv.Itoa(n) {
		return cmp.Or(err, failure, errors.New("EXEC has executed nothing"))
	}
	for range n {
		_, err := c.reply()
		failure = cmp.Or(err, failure)
	}
	return failure
}

// readWait reads the number of replicas that have the writes.
func (c *conn) readWait() error {
	reply, err := c.reply()
	if err != nil {
		return err
	}
	if replicas, _ := strconv.Atoi(string(reply)); replicas < localcluster.ValkeyReplicas {
		return errNotOnDisks
	}
	return nil
}

func (c *conn) queue(words ...string) {
	c.out = appendLength(c.out, '*', len(words))
	for _, w := range words {
		c.out = appendWord(c.out, w)
	}
}

func appendLength(b []byte, kind byte, n int) []byte {
	return append(strconv.AppendInt(append(b, kind), int64(n), 10), "\r\n"...)
}

func appendWord[W string | []byte](b []byte, word W) []byte {
	return append(append(appendLength(b, '$', len(word)), word...), "\r\n"...)
}

func (c *conn) send() error {
	_, err := c.socket.Write(c.out)
	c.out = c.out[:0]
	return broken(err)
}

// reply reads a string, a number, or the length of an array.
func (c *conn) reply() ([]byte, error) {
	text, size, err := c.replyLine()
	if err != nil || size < 0 {
		return text, err
	}
	length := size + len("\r\n")
	if length > c.in.Size() {
		data := make([]byte, length)
		_, err := io.ReadFull(c.in, data)
		return data[:size], broken(err)
	}
	data, err := c.in.Peek(length)
	if err != nil {
		return nil, broken(err)
	}
	_, _ = c.in.Discard(length) // the bytes are in the buffer
	return data[:size], nil
}

// checkReply reads the reply to a GET, and checks its value.
func (c *conn) checkReply(keys *keySpace, key string) error {
	text, size, err := c.replyLine()
	switch {
	case err != nil:
		return err
	case size < 0 && text == nil:
		return errMissing
	case size < 0:
		return errWrongValue
	}
	wrong := checkStream(keys, key, c.in, size)
	if _, err := c.in.Discard(len("\r\n")); err != nil {
		return broken(err)
	}
	return wrong
}

// replyLine reads the first line of a reply. size is that of the string that follows, or -1.
func (c *conn) replyLine() (text []byte, size int, err error) {
	line, err := c.in.ReadSlice('\n')
	if err != nil {
		return nil, -1, broken(err)
	}
	text = bytes.TrimSuffix(line[1:], []byte("\r\n"))
	switch line[0] {
	case '+', ':', '*':
		return text, -1, nil
	case '-':
		return nil, -1, errors.New(string(text))
	case '$':
		size, err := strconv.Atoi(string(text))
		if err != nil || size < 0 {
			return nil, -1, broken(err)
		}
		return nil, size, nil
	default:
		return nil, -1, fmt.Errorf("%w: the reply %.40q is invalid", timing.ErrBroken, line)
	}
}

// broken marks an error with [timing.ErrBroken]. It returns nil for nil.
func broken(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", timing.ErrBroken, err)
}
