package scenarios

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestKeysAndValues(t *testing.T) {
	run(t, partitions(4), func(t *testing.T, w *world) {
		checkEveryKey(t, w)
		checkDelete(t, w)
		checkVersions(t, w)
		checkSizesOfValues(t, w)
		checkStatuses(t, w)
		checkBadInput(t, w)
	})
}

func checkEveryKey(t *testing.T, w *world) {
	ctx := t.Context()
	keys := []string{"/", "//", "a//b", ".", "../..", "a/../b", "../../etc/passwd", "%2F", "%", "%zz", " ", "+", "?", "#", "a?b=c#d",
		"{tag}key", "\r\n", "é", strings.Repeat("\xff", api.MaxKeyBytes)}
	for b := range 256 {
		keys = append(keys, string([]byte{byte(b)}), string([]byte{'k', byte(b), 'k'}))
	}
	writer, reader := w.Client("node-2"), w.Client("node-3")
	for _, k := range keys {
		if _, err := writer.Set(ctx, k, []byte("value of "+k)); err != nil {
			t.Errorf("set %q: %v", k, err)
		}
	}
	for _, k := range keys {
		if got, err := reader.Get(ctx, k); err != nil || string(got.Data) != "value of "+k {
			t.Errorf("get %q: %.80q, %v", k, got.Data, err)
		}
	}
	// MGet and Batch send keys as JSON: as text, or in base64.
	results, err := reader.MGet(ctx, keys...)
	must(t, "mget", err)
	for i, k := range keys {
		if string(results[i].Value) != "value of "+k {
			t.Errorf("mget %q: %.80q", k, results[i].Value)
		}
		if before, _, err := writer.GetAndSet(ctx, k, results[i].Value); err != nil || string(before) != "value of "+k {
			t.Errorf("batch on %q: %.80q, %v", k, before, err)
		}
	}
}

func checkDelete(t *testing.T, w *world) {
	ctx := t.Context()
	writer, reader := w.Client("node-1"), w.Client("node-2")
	_, err := writer.Set(ctx, "doomed", []byte("v"))
	must(t, "set", err)
	for range 2 {
		must(t, "delete", writer.Delete(ctx, "doomed"))
	}
	if _, err := reader.Get(ctx, "doomed"); !errors.Is(err, api.ErrNotFound) {
		t.Errorf("get: %v", err)
	}
}

func checkVersions(t *testing.T, w *world) {
	ctx := t.Context()
	cl := w.Client("node-1")
	first, err := cl.Set(ctx, "versioned", []byte("same"))
	must(t, "set", err)
	second, err := cl.Set(ctx, "versioned", []byte("same"))
	must(t, "set", err)
	got, err := cl.Get(ctx, "versioned")
	if err != nil || first == second || got.Version != second {
		t.Errorf("two writes have versions %q and %q, a read returns %q, %v", first, second, got.Version, err)
	}
}

func checkSizesOfValues(t *testing.T, w *world) {
	ctx := t.Context()
	cl := w.Client("node-3")
	for _, size := range []int{0, 1, 64 << 10, api.MaxLargeValueBytes} {
		value := bytes.Repeat([]byte{0xa5}, size)
		_, err := cl.Set(ctx, "sized", value)
		must(t, "set", err)
		if got, err := cl.Get(ctx, "sized"); err != nil || !bytes.Equal(got.Data, value) {
			t.Errorf("%d bytes came back as %d, %v", size, len(got.Data), err)
		}
	}
}

func checkStatuses(t *testing.T, w *world) {
	if got := w.exchange("node-1", "PUT", "/v1/kv/raw%2Fkey", strings.NewReader("v")); got.status != 204 || got.header.Get(kvwire.HeaderVersion) == "" || got.body != "" {
		t.Errorf("PUT: %+v", got)
	}
	if got := w.exchange("node-1", "GET", "/v1/kv/raw%2Fkey", nil); got.status != 200 || got.header.Get(kvwire.HeaderVersion) == "" || got.body != "v" {
		t.Errorf("GET: %+v", got)
	}
	if got := w.exchange("node-1", "DELETE", "/v1/kv/raw%2Fkey", nil); got.status != 204 {
		t.Errorf("DELETE: %+v", got)
	}
	wantErrorCode(t, w.exchange("node-1", "GET", "/v1/kv/raw%2Fkey", nil), 404, "not_found")
	if got := w.exchange("node-1", "PATCH", "/v1/kv/k", nil); got.status != http.StatusMethodNotAllowed {
		t.Errorf("PATCH: %+v", got)
	}
	wantErrorCode(t, w.exchange("node-1", "POST", "/v1/kv/k", nil), 400, "bad_request")
}

func checkBadInput(t *testing.T, w *world) {
	longKey := "/v1/kv/" + strings.Repeat("k", api.MaxKeyBytes+1)
	for _, method := range []string{"PUT", "GET", "DELETE"} {
		wantErrorCode(t, w.exchange("node-1", method, "/v1/kv/", nil), 400, "bad_request")
		wantErrorCode(t, w.exchange("node-1", method, longKey, nil), 413, "too_large")
	}
	big := bytes.Repeat([]byte("x"), api.MaxLargeValueBytes+1)
	wantErrorCode(t, w.exchange("node-1", "PUT", "/v1/kv/big", bytes.NewReader(big)), 413, "too_large")
	chunked := io.MultiReader(bytes.NewReader(big)) // hides the length, so the body is sent in chunks
	wantErrorCode(t, w.exchange("node-1", "PUT", "/v1/kv/big", chunked), 413, "too_large")
	wantErrorCode(t, w.exchange("node-1", "GET", "/v1/kv/big", nil), 404, "not_found")
}
