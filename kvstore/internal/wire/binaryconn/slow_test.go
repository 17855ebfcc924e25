package binaryconn

import (
	"bufio"
	"bytes"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const mib = 1 << 20

// timedNode echoes each request after as long as its timeout says.
type timedNode struct {
	Handler
	executed atomic.Int64
}

func (n *timedNode) Execute(t *task.Task, r *Incoming) {
	for end := time.Now().Add(r.Timeout); time.Now().Before(end); {
		t.Sleep(end)
	}
	n.executed.Add(1)
	r.Respond([]message.Reply{message.Value(r.Commands[0][0])}, nil)
}

// pipeTo returns a client's end of a connection that buffers nothing.
func pipeTo(t *testing.T, n *timedNode, controller *admission.Controller) net.Conn {
	t.Helper()
	client, node := net.Pipe()
	var serving sync.WaitGroup
	serving.Go(func() { _ = NewServed(node, controller).Serve(n) }) // it ends with the error of a closed pipe
	t.Cleanup(func() {
		client.Close()
		serving.Wait()
	})
	return client
}

// echoFrames returns the frames of a request whose argument has a size.
func echoFrames(size int, takes time.Duration) (frames []byte) {
	var w writer
	w.add(kindRequest, 1, func(b []byte) []byte {
		request := message.Request{Commands: []message.Args{{make([]byte, size)}}}
		return message.AppendRequest(appendOptions(b, Options{Timeout: takes}), request)
	})
	for w.hasQueued() {
		frames = append(frames, w.takeFrames()...)
	}
	return frames
}

// echo sends a request, and returns the error in its response.
func echo(t *testing.T, conn net.Conn, size int) error {
	t.Helper()
	_, err := conn.Write(echoFrames(size, 0))
	must(t, err)
	in := reader{Reader: bufio.NewReader(conn), limit: maxAnswerBytes}
	for {
		k, _, body, err := in.next()
		must(t, err)
		if k == kindResponse {
			_, err := message.DecodeResponse(body)
			return err
		}
	}
}

func TestTheRequestsOfAClientThatDoesNotReadStillEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := new(timedNode)
		conn := pipeTo(t, n, admission.New(admission.Config{}))
		_, err := conn.Write(append(echoFrames(1, time.Millisecond), echoFrames(1, time.Second)...))
		must(t, err)
		<-time.After(2 * time.Second)
		if got := n.executed.Load(); got != 2 {
			t.Errorf("%d of 2 requests have ended", got)
		}
	})
}

func TestANodeStopsReadingFromAClientThatLeavesShortResponsesUnread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		controller := admission.New(admission.Config{})
		conn := pipeTo(t, new(timedNode), controller)
		// A late response blocks the other goroutine in the write, so the one that reads can continue.
		_, err := conn.Write(echoFrames(1, time.Millisecond))
		must(t, err)
		<-time.After(2 * time.Millisecond)

		must(t, conn.SetWriteDeadline(time.Now().Add(time.Second)))
		for err := error(nil); err == nil; <-time.After(time.Millisecond) {
			_, err = conn.Write(bytes.Repeat(echoFrames(frameBytes/2, 0), 2))
		}
		if used := controller.BinaryBuffers.Used(); used < maxQueuedFrames/2 || used > 2*maxQueuedFrames {
			t.Errorf("%d bytes are unsent", used)
		}
	})
}

func TestARequestWithoutMemoryIsRejectedUntilAStalledClientIsEvicted(t *testing.T) {
	large := echoFrames(2*mib, 0)
	for name, sent := range map[string][]byte{"sender": large[:len(large)-1], "reader": large} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := new(timedNode)
				controller := admission.New(admission.Config{BinaryBytes: 2*mib + mib/2})
				stalled, other := pipeTo(t, n, controller), pipeTo(t, n, controller)
				_, err := stalled.Write(sent)
				must(t, err)
				<-time.After(100 * time.Millisecond)
				before := n.executed.Load()
				if err := echo(t, other, mib); !errors.Is(err, api.ErrUnavailable) || n.executed.Load() != before {
					t.Errorf("got %v, want a rejection", err)
				}
				must(t, echo(t, other, 1))

				<-time.After(time.Second)
				must(t, echo(t, other, mib))
				if _, err := stalled.Write([]byte{0}); err == nil {
					t.Error("the stalled client is still connected")
				}
			})
		})
	}
}
