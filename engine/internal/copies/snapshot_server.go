package copies

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/replication"
)

// SnapshotPath is the HTTP path where a node serves snapshots of its partitions
// to other nodes:
//
//	POST   ?partition=5&node=b&store=...   opens a snapshot and returns a heldSnapshot
//	GET    ?pin=...&after=...&bytes=...    returns a [seriesType] of the chunks after a key, or 204 at the end
//	PUT    ?pin=...[&taken=true]           keeps the snapshot, or only the log above it
//	DELETE ?pin=...                        releases it
//
// The key is in base64. Status 410 means that the snapshot no longer exists,
// 503 that this node already serves the maximum number of snapshots, and 409
// that its data are damaged.
const SnapshotPath = "/internal/snapshot"

const (
	// maxAskedBytes limits the size of chunks that a target may ask for. A chunk is larger only if it
	// consists of one large item, which a log entry has written.
	maxAskedBytes = 8 << 20
	maxChunkBytes = partition.MaxEntryBytes + 1<<10
	// partTimeout is how long a part of a chunk may take, in addition to the
	// time that the throttle requires.
	partTimeout = 30 * time.Second
)

// errDamagedSource is returned if the data of the snapshot are damaged on the
// source.
var errDamagedSource = errors.New("the data of the source are damaged")

// heldSnapshot is the response to a request that opened a snapshot.
type heldSnapshot struct {
	Pin    string `json:"pin"`
	Epoch  uint64 `json:"epoch"`
	LSN    uint64 `json:"lsn"`
	Count  uint64 `json:"count"`
	Digest uint64 `json:"digest,string"`
}

// ServeHTTP serves snapshots to other nodes at the throttled rate for
// copies.
func (m *Manager) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	if cluster := m.node.Map(); cluster == nil || req.Header.Get(peer.ClusterHeader) != cluster.ClusterUUID {
		http.Error(w, "this node is of another cluster, or has not joined one", http.StatusForbidden)
		return
	}
	var err error
	switch q := req.URL.Query(); req.Method {
	case http.MethodPost:
		part, parsed := strconv.ParseUint(q.Get("partition"), 10, 32)
		if parsed != nil || m.node.Replica(uint32(part)) == nil {
			http.Error(w, "partition: no such partition here", http.StatusNotFound)
			return
		}
		err = m.holdSnapshot(w, uint32(part), replication.Peer{Node: q.Get("node"), Store: q.Get("store")}, q.Has("urgent"))
	case http.MethodGet:
		after, parsed := base64.RawURLEncoding.DecodeString(q.Get("after"))
		size, parsed2 := strconv.Atoi(q.Get("bytes"))
		if errors.Join(parsed, parsed2) != nil || size < 1 || size > maxAskedBytes {
			http.Error(w, "after is not base64, or bytes is not 1 to 8388608", http.StatusBadRequest)
			return
		}
		err = m.sendChunks(req.Context(), w, chunkRequest{pin: q.Get("pin"), after: after, size: size})
	case http.MethodPut:
		held, done, gone := m.leases.use(q.Get("pin"))
		if err = gone; err == nil {
			if q.Has("taken") {
				m.leases.taken(held)
			}
			done()
		}
	case http.MethodDelete:
		m.leases.release(q.Get("pin"))
	default:
		w.Header().Set("Allow", "POST, GET, PUT, DELETE")
		http.Error(w, "use POST, GET, PUT or DELETE", http.StatusMethodNotAllowed)
		return
	}
	if err != nil {
		m.log.Info("snapshot request refused", "remote", req.RemoteAddr, "err", err)
		http.Error(w, err.Error(), snapshotStatus(err))
	}
}

func snapshotStatus(err error) int {
	switch {
	case errors.Is(err, errSnapshotGone):
		return http.StatusGone
	case errors.Is(err, errDamagedSource), errors.Is(err, ErrCorrupt):
		return http.StatusConflict
	default:
		return http.StatusServiceUnavailable
	}
}

func (m *Manager) holdSnapshot(w http.ResponseWriter, part uint32, to replication.Peer, urgent bool) error {
	held, c, err := m.leases.open(part, to, urgent)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/json")
	if err := json.NewEncoder(w).Encode(heldSnapshot{held.id, c.Epoch, c.LSN, c.Sum.Count, c.Sum.Digest}); err != nil {
		m.leases.release(held.id) // the other node did not get the ID
	}
	return nil
}
