package httpkit

import (
	"cmp"
	"errors"
	"net/http"
	"strconv"
	"time"
)

// ResponseTimeout limits the time from the end of a request's body until the client has received the response.
const ResponseTimeout = 30 * time.Second

// RenewDeadline allows [ResponseTimeout] and some extra time from now on for the response, or for its next part.
// It fails if the connection is closed, and then so does the next write.
func RenewDeadline(w http.ResponseWriter, extra time.Duration) error {
	err := http.NewResponseController(w).SetWriteDeadline(time.Now().Add(ResponseTimeout + extra))
	if errors.Is(err, http.ErrNotSupported) {
		return nil
	}
	return err
}

// WriteJSON responds with encoded JSON. It announces the length, so a flush sends a complete response.
func WriteJSON(w http.ResponseWriter, status int, encoded []byte) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Length", strconv.Itoa(len(encoded)))
	w.WriteHeader(status)
	_, _ = w.Write(encoded) // it fails only if the client has disconnected
}

// Recorder is a [http.ResponseWriter] that records the status.
type Recorder struct {
	http.ResponseWriter
	// Status is 0 until the response begins.
	Status int
}

// WriteHeader implements [http.ResponseWriter].
func (r *Recorder) WriteHeader(status int) {
	if r.Status < http.StatusOK { // another status follows an informational one
		r.Status = status
	}
	r.ResponseWriter.WriteHeader(status)
}

// Write implements [http.ResponseWriter].
func (r *Recorder) Write(b []byte) (int, error) {
	r.Status = cmp.Or(r.Status, http.StatusOK)
	return r.ResponseWriter.Write(b)
}

// Unwrap is for [http.ResponseController].
func (r *Recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }
