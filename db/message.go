package db

import (
	"errors"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

type op uint8

const (
	// opWrite writes Items.
	opWrite op = iota + 1
	// opRead returns the item of Key. With an Owner, it first reserves the key.
	opRead
	// opCompareAndSet writes Items if Key has the version Expected, and ends the reservation.
	opCompareAndSet
	// opAbandon ends the reservation of Key.
	opAbandon
	// opSync repairs Keys for Learner, if the primary has Epoch. See [term.sync].
	opSync
	// opProbe evicts the replicas that cannot read. See [DB.ProbeReplicas].
	opProbe
	// opReadMany returns the items of some of Keys. They may be of any partitions with the same primary.
	opReadMany
	// opCreate writes Items if none of their keys exists.
	opCreate
)

func (o op) writes() bool { return o == opWrite || o == opCompareAndSet || o == opCreate }
func (o op) reads() bool  { return o == opRead || o == opReadMany }

// request is a message to the primary of a partition. The operations name the fields that they use.
type request struct {
	Op        op
	Partition int
	// Wait limits the time in the primary's queue. A write that has begun may take longer.
	Wait time.Duration

	Items    []appdata.Item
	Key      string
	Owner    uint64
	Expected appdata.Version

	Learner topology.Member
	Epoch   uint64
	Keys    []string
	// Starting is the result of [Cluster.IsStarting] on the node of Learner.
	Starting bool
}

type response struct {
	// Item is the result of opRead.
	Item appdata.Item
	// Latest is the result of opSync: a version above those of all writes so far.
	Latest appdata.Version
	// Reserved is the first of [groupUpdates] versions that an opRead with an Owner has reserved, or zero.
	Reserved appdata.Version
	// Items is the result of opReadMany, in no order.
	Items []appdata.Item
}

func (r request) keyBytes() int {
	size := len(r.Key)
	for _, key := range r.Keys {
		size += len(key)
	}
	return size
}

func (r response) size() int { return r.Item.Size() + appdata.SizeOf(r.Items) }

// Within this package, every error means "not executed", unless it is a [fault.UnknownWrite].
var (
	errNotPrimary = errors.New("the primary is changing")
	errConflict   = errors.New("another write has changed the key during the update")
)

// unavailableError is what the application gets for a request that was certainly not executed.
type unavailableError struct{ cause error }

func (e unavailableError) Error() string {
	return fault.ErrUnavailable.Error() + ": " + e.cause.Error()
}
func (e unavailableError) Unwrap() []error { return []error{fault.ErrUnavailable, e.cause} }

// statusRetry is the status of a request that was not executed. Unlike 503, no timeout handler in an
// application's server returns it for a request that is still running.
const statusRetry = http.StatusMisdirectedRequest

// statusLarge is the status of [errLargeResponse].
const statusLarge = http.StatusNotAcceptable

var primaryRoute = peer.Endpoint[request, response]{
	Method:           http.MethodPost,
	Path:             "/clusterkit/primary",
	Question:         follower.Encoding[request](),
	Answer:           follower.Encoding[response](),
	MaxQuestionBytes: queueBytes,
	MaxAnswerBytes:   appdata.MaxItemBytes + appdata.BatchBytes,
	EncodeError:      encodeError,
	DecodeError:      decodeError,
}

func encodeError(w http.ResponseWriter, err error) {
	unknown, isUnknown := errors.AsType[fault.UnknownWrite](err)
	switch {
	case isUnknown:
		http.Error(w, unknown.Cause.Error(), http.StatusGatewayTimeout)
	case errors.Is(err, errConflict):
		http.Error(w, err.Error(), http.StatusConflict)
	case errors.Is(err, errLargeResponse):
		http.Error(w, err.Error(), statusLarge)
	case errors.Is(err, follower.ErrUnsupported):
		http.Error(w, err.Error(), http.StatusNotFound)
	default:
		http.Error(w, err.Error(), statusRetry)
	}
}

func decodeError(refusal *peer.Refusal) error {
	switch {
	case refusal.Status == http.StatusConflict:
		return &peer.NotExecuted{Cause: errConflict}
	case refusal.Status == statusLarge:
		return &peer.NotExecuted{Cause: errLargeResponse}
	case refusal.Status == http.StatusNotFound, refusal.Status == http.StatusMethodNotAllowed:
		return &peer.NotExecuted{Cause: follower.ErrUnsupported}
	case refusal.Status < http.StatusInternalServerError:
		return &peer.NotExecuted{Cause: refusal}
	default:
		return refusal
	}
}
