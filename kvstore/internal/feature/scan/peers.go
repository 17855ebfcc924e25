package scan

import (
	"bytes"
	"context"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
)

// RunPath is the route on which other nodes GET a run. The query is in the URL, with the
// partitions as the bits of a number. The answer is in the format of package gob.
const RunPath = engine.Path + "scan/run"

// runTimeout is how long a page waits for a run. After that it is retried, perhaps with other
// primaries.
const runTimeout = 2 * time.Second

// readRun sends a query to a node, which may be this one.
func (sc *Scanner) readRun(ctx context.Context, n *clusterkit.Node, q query) (r run, err error) {
	ctx, cancel := context.WithTimeout(ctx, runTimeout)
	defer cancel()
	if n.ID == sc.core.ID {
		if r, err = readHere(ctx, sc.core, q); err != nil && ctx.Err() != nil {
			err = &engine.NotExecuted{Cause: err}
		}
	} else {
		r, err = sc.askForRun(ctx, n, q)
	}
	for i := range r.Items {
		if !q.keysOnly && r.Items[i].Value == nil {
			r.Items[i].Value = []byte{} // nil means that values were left out
		}
	}
	return r, err
}

func (sc *Scanner) askForRun(ctx context.Context, n *clusterkit.Node, q query) (r run, err error) {
	body, err := sc.Ask(ctx, n.IP, RunPath+"?"+q.encode())
	if err == nil {
		err = gob.NewDecoder(bytes.NewReader(body)).Decode(&r)
	}
	if long, ok := errors.AsType[*url.Error](err); ok {
		err = long.Err // without the query
	}
	if err != nil {
		return run{}, &engine.NotExecuted{Cause: fmt.Errorf("the primary %s returns no keys: %w", n.ID, err)}
	}
	return r, nil
}

// ServeRun serves [RunPath].
func ServeRun(c *core.Core, w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), runTimeout)
	defer cancel()
	var result run
	q, err := decodeQuery(r.URL.Query())
	if err == nil {
		result, err = readHere(ctx, c, q)
	}
	if err != nil {
		w.WriteHeader(http.StatusServiceUnavailable)
		_ = json.NewEncoder(w).Encode(api.ErrorBody{Error: api.Errorf(api.CodeUnavailable, "%v", err)}) // it fails only if the node has disconnected
		return
	}
	_ = gob.NewEncoder(w).Encode(result) // as above
}

func (q query) encode() string {
	var partitions big.Int
	for _, id := range q.partitions {
		partitions.SetBit(&partitions, id, 1)
	}
	return url.Values{
		"span": {q.span.encode()}, "partitions": {partitions.Text(16)}, "keys_only": {strconv.FormatBool(q.keysOnly)},
		"items": {strconv.Itoa(q.room.items)}, "bytes": {strconv.Itoa(q.room.bytes)}, "empty": {strconv.FormatBool(q.room.empty)},
	}.Encode()
}

// maxPartitionDigits is enough for the most partitions that a cluster can have.
const maxPartitionDigits = 16384 / 4

func decodeQuery(v url.Values) (q query, err error) {
	q.keysOnly, q.room.empty = v.Get("keys_only") == "true", v.Get("empty") == "true"
	q.room.items, _ = strconv.Atoi(v.Get("items")) // the result of an error is out of range
	q.room.bytes, _ = strconv.Atoi(v.Get("bytes"))
	partitions, ok := new(big.Int).SetString(v.Get("partitions"), 16)
	if !ok || len(v.Get("partitions")) > maxPartitionDigits || q.room.items < 1 || q.room.items > MaxSortedItems || q.room.bytes < 1 || q.room.bytes > api.MaxScanBytes {
		return q, errors.New("the query for a run is malformed")
	}
	for id := range partitions.BitLen() {
		if partitions.Bit(id) == 1 {
			q.partitions = append(q.partitions, id)
		}
	}
	q.span, err = decodeSpan(v.Get("span"))
	return q, err
}
