package rest

import (
	"net/http"
	"slices"
	"sync"
	"time"
)

const (
	// slowestLink is the rate, in bytes per second, at which a client must read a large answer.
	slowestLink = 1 << 20
	// A client has stalled if its connection does not accept chunkBytes within stallTimeout.
	chunkBytes   = 256 << 10
	stallTimeout = 5 * time.Second
)

// answerWriter is the [http.ResponseWriter] of a request with a ticket.
type answerWriter struct{ *Ticket }

// Unwrap is for [http.ResponseController].
func (w answerWriter) Unwrap() http.ResponseWriter { return w.writer }

func (w answerWriter) Header() http.Header { return w.writer.Header() }

func (w answerWriter) WriteHeader(status int) {
	w.begin(status)
	w.writer.WriteHeader(status)
}

// begin renews the deadline for the answer, because a large request may have taken longer than that.
func (w answerWriter) begin(status int) {
	w.status = status
	if w.refusesUnread() {
		w.Header().Set("Connection", "close") // or the server would read the body before it answers
	}
	_ = RenewDeadline(w.writer) // if it fails, so does the write
}

// Write releases all that the request holds. So a handler writes a large answer, or each large part of a
// stream, with a single call.
func (w answerWriter) Write(p []byte) (int, error) {
	if w.status == 0 {
		w.begin(http.StatusOK)
	}
	if !w.hasTurn && w.space == 0 && w.claim.Bytes() == 0 {
		return w.writer.Write(p)
	}
	w.holdAnswer(len(p))
	defer w.release()
	if !w.hasTurn && w.space == 0 {
		return w.writer.Write(p)
	}
	return w.writeAdmitted(p)
}

// writeAdmitted writes a response that holds space or a turn. It fails if the client stalls while other
// requests wait for the room.
func (w answerWriter) writeAdmitted(p []byte) (written int, err error) {
	controller := http.NewResponseController(w.writer)
	allowed := AnswerTimeout + time.Duration(len(p)/slowestLink)*time.Second
	_ = controller.SetWriteDeadline(time.Now().Add(allowed)) // if it fails, so does the write

	progress := make(chan struct{})
	var watchdog sync.WaitGroup
	watchdog.Go(func() { w.room.abortIfStalled(controller, progress) })
	defer watchdog.Wait()
	defer close(progress)

	for chunk := range slices.Chunk(p, chunkBytes) {
		n, err := w.writer.Write(chunk)
		written += n
		if err != nil {
			return written, err
		}
		progress <- struct{}{}
	}
	return written, nil
}

// abortIfStalled makes the write of a response fail if it reports no progress for [stallTimeout], and
// another request waits. It returns when progress is closed.
func (room *Room) abortIfStalled(response *http.ResponseController, progress <-chan struct{}) {
	for {
		select {
		case _, open := <-progress:
			if !open {
				return
			}
		case <-time.After(stallTimeout):
			if room.waiting.Load() > 0 {
				_ = response.SetWriteDeadline(time.Now()) // if it fails, the earlier deadline still applies
			}
		}
	}
}
