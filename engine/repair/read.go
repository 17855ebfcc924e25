package repair

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// A source may have to read all keys of a partition before it can respond. It therefore sends
// heartbeats while it makes progress, and the caller gives up only when they stop:
//
//	response = heartbeat ... | succeeded | result
//	           heartbeat ... | failed | text of the error
const (
	heartbeat = "."
	succeeded = "+"
	failed    = "-"

	heartbeatInterval = time.Second
	stallTimeout      = time.Minute
)

// maxBatchBytes limits a request, and a response apart from one large value.
const maxBatchBytes = 8 << 20

var readCall = peer.Endpoint[[]byte, []byte]{
	Method:         http.MethodPost,
	Path:           Path + "read",
	Question:       peer.Bytes(),
	Answer:         peer.Encoding[[]byte]{Decode: decodeRead},
	MaxAnswerBytes: maxBatchBytes + partition.MaxEntryBytes,
	Timeout:        stallTimeout,
	LongAnswer:     true,
	Lane:           peer.Long,
	ReadOnly:       true,
}

func decodeRead(response []byte) ([]byte, error) {
	response = bytes.TrimLeft(response, heartbeat)
	if result, ok := bytes.CutPrefix(response, []byte(succeeded)); ok {
		return result, nil
	}
	return nil, errors.New(string(bytes.TrimPrefix(response, []byte(failed))))
}

// serveRead ignores failed writes, because they mean that the caller has disconnected.
func (m *Manager) serveRead(w http.ResponseWriter, r *http.Request) {
	request, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBatchBytes))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	lastHeartbeat := time.Now()
	progress := func() {
		if time.Since(lastHeartbeat) < heartbeatInterval {
			return
		}
		lastHeartbeat = time.Now()
		_, _ = io.WriteString(w, heartbeat)
		_ = http.NewResponseController(w).Flush()
	}

	result, err := m.opts.Storage.ServeRepair(r.Context(), request, progress)
	if err != nil {
		_, _ = io.WriteString(w, failed+err.Error())
		return
	}
	_, _ = io.WriteString(w, succeeded)
	_, _ = w.Write(result)
}
