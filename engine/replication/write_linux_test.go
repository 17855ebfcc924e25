package replication

import (
	"bytes"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

const (
	bufferBytes     = 64 << 10
	moreThanABuffer = 32 * bufferBytes
)

// promptRounds is the number of frames that a flusher takes while the socket accepts all of them.
const promptRounds = flushRounds

// socketPair returns both ends of a connection with small buffers.
func socketPair(t *testing.T) (near, far net.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if near, err = net.Dial("tcp", l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { near.Close() })
	if far, err = l.Accept(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { far.Close() })
	if err := errors.Join(near.(*net.TCPConn).SetWriteBuffer(bufferBytes), far.(*net.TCPConn).SetReadBuffer(bufferBytes)); err != nil {
		t.Fatal(err)
	}
	return near, far
}

// fill writes until the socket buffer is full, and returns the number of bytes
// written.
func fill(t *testing.T, w *promptWriter, p []byte) (taken int) {
	t.Helper()
	for {
		n := w.write(p[taken:])
		if taken += n; n == 0 {
			return taken
		}
		if taken == len(p) {
			t.Fatalf("a socket takes %d bytes that nobody reads", taken)
		}
	}
}

func TestWriteNow(t *testing.T) {
	near, far := socketPair(t)
	w := newPromptWriter(near)
	// This deadline belongs to another write. An immediate write ignores it.
	if err := near.SetWriteDeadline(time.Now().Add(-time.Second)); err != nil {
		t.Fatal(err)
	}
	sent := make([]byte, moreThanABuffer)
	for i := range sent {
		sent[i] = byte(i * i >> 8)
	}
	begun := w.write(sent)
	if begun == 0 || begun == len(sent) {
		t.Fatalf("an empty socket takes %d of %d bytes", begun, len(sent))
	}
	taken := begun + fill(t, w, sent[begun:])
	if err := far.SetReadDeadline(time.Now().Add(testTimeout)); err != nil {
		t.Fatal(err)
	}
	got := make([]byte, taken)
	if _, err := io.ReadFull(far, got); err != nil || !bytes.Equal(got, sent[:taken]) {
		t.Fatalf("what the socket has taken did not arrive: %v", err)
	}
	if n := w.write([]byte("more")); n != 4 {
		t.Errorf("a socket that was read takes %d of 4 bytes", n)
	}
}

func TestWriteNowIsWithoutMemory(t *testing.T) {
	near, far := socketPair(t)
	w := newPromptWriter(near)
	go func() { _, _ = io.Copy(io.Discard, far) }()
	p := make([]byte, 100)
	if n := testing.AllocsPerRun(100, func() { w.write(p) }); n > 0 {
		t.Errorf("a write makes %v allocations", n)
	}
}

func TestWriteNowToAClosedSocket(t *testing.T) {
	for _, tc := range []struct {
		name string
		end  func(near, far net.Conn)
	}{
		{"closed here", func(near, _ net.Conn) { near.Close() }},
		{"closed here while it was full", func(near, _ net.Conn) {
			fill(t, newPromptWriter(near), make([]byte, moreThanABuffer))
			near.Close()
		}},
		{"closed by the peer", func(_, far net.Conn) { far.Close() }},
	} {
		t.Run(tc.name, func(t *testing.T) {
			near, far := socketPair(t)
			w := newPromptWriter(near)
			tc.end(near, far)
			await.True(t, "the socket to refuse data", func() bool { return w.write([]byte("data")) == 0 })
			if _, err := near.Write([]byte("data")); err == nil {
				t.Error("who waits learns nothing of it")
			}
		})
	}
}

// A connection that is not a socket accepts no immediate writes. The blocking
// write sends everything.
func TestWriteNowWithoutASocket(t *testing.T) {
	near, far := net.Pipe()
	defer near.Close()
	defer far.Close()
	if n := newPromptWriter(near).write([]byte("data")); n != 0 {
		t.Errorf("a pipe takes %d bytes", n)
	}
}
