package httpapi

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// Endpoint handles a request, or returns an error that becomes the response.
type Endpoint func(w *Responder, r *http.Request) error

// Responder is a [http.ResponseWriter] that records what the metrics need.
type Responder struct {
	httpkit.Recorder
	// waits is true if the client asked the request to wait.
	waits bool
}

// Endpoints runs the endpoints of the API and counts their requests.
type Endpoints struct {
	origins  *http.CrossOriginProtection
	Requests *requestMetrics
	// HasDB is set once the node has the routes of a DB.
	HasDB atomic.Bool
}

// NewEndpoints returns endpoints without requests so far.
func NewEndpoints() *Endpoints {
	return &Endpoints{origins: http.NewCrossOriginProtection(), Requests: newRequestMetrics()}
}

// Handler runs the endpoint, sends its error if it fails, and counts the request under
// the route.
func (a *Endpoints) Handler(route string, e Endpoint) http.Handler {
	return http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		began := time.Now()
		w := &Responder{Recorder: httpkit.Recorder{ResponseWriter: rw}}
		w.Within(0)
		if w.Header().Get(protocol.StoreHeader) == "" {
			w.Header().Set(protocol.StoreHeader, protocol.NoStore)
		}
		if a.HasDB.Load() {
			w.Header().Set(protocol.DBHeader, "1")
		}
		err := a.origins.Check(r)
		if err != nil {
			err = Error{fault.CodeForbidden, err.Error() + ": a web page of another site cannot change the cluster"}
		} else {
			err = e(w, httpkit.KeepMoving(rw, r))
		}
		if err != nil {
			w.Fail(err)
		}
		a.Requests.count(route, r.Method, w, time.Since(began))
	})
}

// Within extends the time for the response by the given wait.
func (w *Responder) Within(wait time.Duration) {
	_ = httpkit.RenewDeadline(w.ResponseWriter, wait) // if it fails, so does the write
	w.waits = w.waits || wait > 0
}

// JSON responds with the body as JSON.
func (w *Responder) JSON(status int, body any) error {
	encoded, err := Marshal(body)
	if err != nil {
		return err
	}
	httpkit.WriteJSON(w, status, encoded)
	return nil
}

// Marshal returns the JSON of a body.
func Marshal(body any) ([]byte, error) {
	encoded, err := json.Marshal(body)
	return append(encoded, '\n'), err
}

// Done responds to a successful change, or returns the error.
func (w *Responder) Done(err error) error {
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}

// ErrorBody is the body of every response that reports an error.
type ErrorBody struct {
	Error ErrorDetail `json:"error"`
}

// ErrorDetail is the code and the message of an error, and what some errors add.
type ErrorDetail struct {
	Code    fault.Code `json:"code"`
	Message string     `json:"message"`
	// Founder is set in the response to a join request. It is the server ID of a node
	// that may create a cluster itself.
	Founder string `json:"founder,omitempty"`
	// Lease is the LeaseDuration of the cluster. It is set if the node ID is in use.
	Lease time.Duration `json:"lease_ns,omitempty"`
	// Checks are the results of a verbose probe.
	Checks []Check `json:"checks,omitempty"`
}

// Error is an error that exists only in the HTTP API.
type Error struct {
	Code    fault.Code
	Message string
}

func (e Error) Error() string { return e.Message }

// Statuses contains the HTTP status of each code. With all codes except that of
// [ErrUnknown], nothing was changed.
var Statuses = map[fault.Code]int{
	fault.CodeBadRequest:    http.StatusBadRequest,
	fault.CodeForbidden:     http.StatusForbidden,
	fault.CodeNotFound:      http.StatusNotFound,
	fault.CodeNoNode:        http.StatusNotFound,
	fault.CodeNoPartition:   http.StatusNotFound,
	fault.CodeMethod:        http.StatusMethodNotAllowed,
	fault.CodeRefused:       http.StatusConflict,
	fault.CodeProtocol:      http.StatusConflict,
	fault.CodeRefusedChange: http.StatusConflict,
	fault.CodeConflict:      http.StatusConflict,
	fault.CodeElsewhere:     http.StatusConflict,
	fault.CodeStale:         http.StatusConflict,
	fault.CodeTooLarge:      http.StatusRequestEntityTooLarge,
	fault.CodeTimeout:       http.StatusRequestTimeout,
	fault.CodeNoCluster:     http.StatusServiceUnavailable,
	fault.CodeNoLeader:      http.StatusServiceUnavailable,
	fault.CodeNotReady:      http.StatusServiceUnavailable,
	fault.CodeStopped:       http.StatusServiceUnavailable,
	fault.CodeUnknown:       http.StatusGatewayTimeout,
}

// AnswerTo is the only place where an error becomes an answer.
func AnswerTo(err error) (status int, body ErrorBody) {
	d := ErrorDetail{Code: fault.CodeOf(err), Message: err.Error()}
	if e, ok := errors.AsType[Error](err); ok {
		d.Code = e.Code
	} else if errors.Is(err, fault.ErrStopped) {
		d.Code = fault.CodeStopped
	}
	if e, ok := errors.AsType[lease.NodeIDInUse](err); ok {
		d.Lease = e.Lease
	}
	if e, ok := errors.AsType[NoClusterError](err); ok {
		d.Founder = e.Founder
	}
	if e, ok := errors.AsType[FailedProbe](err); ok {
		d.Code, d.Checks = fault.CodeNotReady, e.Checks
	}
	status, known := Statuses[d.Code]
	if !known {
		status, d.Code = http.StatusGatewayTimeout, fault.CodeUnknown
	}
	return status, ErrorBody{Error: d}
}

// Fail responds with the error.
func (w *Responder) Fail(err error) {
	status, body := AnswerTo(err)
	// It consists of strings and numbers.
	_ = w.JSON(status, body)
}

// NoClusterError is the answer of a node that has no cluster.
type NoClusterError struct {
	// Founder is the server ID of that node if it may create a cluster itself.
	Founder string
}

func (NoClusterError) Error() string { return "the node has not joined a cluster yet" }

func (NoClusterError) Unwrap() error { return fault.ErrNotReady }

// Check is one of the conditions of a probe.
type Check struct {
	Name string `json:"name"`
	// Status is "ok" or "failed".
	Status string `json:"status"`
	// Reason says why it failed.
	Reason string `json:"reason,omitempty"`
}

const (
	checkOK     = "ok"
	CheckFailed = "failed"
)

// Checked returns the result of a check. The reason counts if it has failed.
func Checked(name string, ok bool, reason string) Check {
	if ok {
		return Check{Name: name, Status: checkOK}
	}
	return Check{Name: name, Status: CheckFailed, Reason: reason}
}

// FailedProbe is the error of a probe with a check that failed.
type FailedProbe struct {
	Reasons []string
	Checks  []Check
}

func (e FailedProbe) Error() string { return strings.Join(e.Reasons, "; ") }
