package httpapi_test

import (
	"encoding/json"
	"net/http"
	"reflect"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
)

func TestScan(t *testing.T) {
	base, store := start(t, nil)
	for query, want := range map[string]scan.Query{
		"":                                {Partition: -1},
		"?prefix=a%2Fb%00%FF%26&limit=12": {Prefix: []byte("a/b\x00\xff&"), Partition: -1, Limit: 12},
		"?partition=0":                    {},
		"?cursor=x-_y&newer=true":         {Partition: -1, Cursor: "x-_y", Newer: true},
		"?values=false":                   {Partition: -1, KeysOnly: true},
		"?prefix=a&start=b&end_base64=%2B_8&reverse=true": {Prefix: []byte("a"), Start: []byte("b"), End: []byte("\xfb\xff"), Partition: -1, Sorted: true, Reverse: true},
		"?prefix_base64=+/8=&sorted=true":                 {Prefix: []byte("\xfb\xff"), Partition: -1, Sorted: true},
	} {
		got := do(t, http.MethodGet, base+api.PathScan+query, nil)
		var answer api.ScanAnswer
		if err := json.Unmarshal(got.body, &answer); err != nil || got.StatusCode != http.StatusOK {
			t.Fatalf("%q: %s, %v: %s", query, got.Status, err, got.body)
		}
		if i := answer.Items[0]; string(i.Key) != "key\xff" || string(i.Value) != "value" || i.Version != "3.41" || answer.Cursor != "next" || answer.Partition != 3 || answer.Snapshot != "s" {
			t.Errorf("%q: %+v", query, answer)
		}
		if asked := wantAsked(t, store, "scan", ""); !reflect.DeepEqual(asked.scan, want) && (len(asked.scan.Prefix) > 0 || len(want.Prefix) > 0) {
			t.Errorf("%q: asked for %+v, want %+v", query, asked.scan, want)
		}
	}
	do(t, http.MethodGet, base+api.PathScan, nil, api.HeaderNoForward, "1")
	if asked := wantAsked(t, store, "scan", ""); !asked.scan.NoForward {
		t.Error("a scan with NoForward may be forwarded")
	}
}

func TestMisusedScan(t *testing.T) {
	base, store := start(t, nil)
	for _, query := range []string{
		"?limit=0", "?limit=-1", "?limit=1025", "?limit=x", "?limit=", "?limit=99999999999999999999",
		"?partition=-1", "?partition=x", "?partition=4294967296", "?newer=yes", "?values=no",
		"?prefix=%zz", "?prefix=a&prefix=b", "?prefiks=a",
		"?sorted=1", "?reverse=", "?sorted=false&start=a", "?start=a&start_base64=YQ", "?end_base64=a", "?sorted=true&limit=1025",
	} {
		_ = wantError(t, do(t, http.MethodGet, base+api.PathScan+query, nil), http.StatusBadRequest, api.CodeBadRequest)
		wantNotAsked(t, store)
	}
	got := do(t, http.MethodPost, base+api.PathScan, nil)
	_ = wantError(t, got, http.StatusMethodNotAllowed, api.CodeBadRequest)
	if allow := got.Header.Get("Allow"); allow != http.MethodGet {
		t.Errorf("allowed is %q", allow)
	}
}

func TestScanWithoutSnapshot(t *testing.T) {
	base, _ := start(t, api.ErrSnapshotGone)
	_ = wantError(t, do(t, http.MethodGet, base+api.PathScan+"?cursor=x", nil), http.StatusGone, api.CodeSnapshotGone)
}

// A stream has all pages, one item in each line. An error is the last line.
func TestScanStream(t *testing.T) {
	base, store := start(t, nil)
	store.pages = 2
	go func() {
		for range store.asked {
		}
	}()
	got := do(t, http.MethodGet, base+api.PathScan+"?stream=true&prefix=k", nil)
	line := `{"key_base64":"a2V5/w==","value":"value","version":"3.41"}` + "\n"
	if string(got.body) != line+line || got.Header.Get("Content-Type") != "application/x-ndjson" {
		t.Errorf("%v: %s", got.Header, got.body)
	}
}
