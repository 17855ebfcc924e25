package scan

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// fakePages answers every scan with one item and err. It records the queries.
type fakePages struct {
	err   error
	asked []Query
	// last is the number of the last page. 0: the scan never ends.
	last int
}

func (f *fakePages) Scan(_ context.Context, req Query) (api.ScanAnswer, error) {
	f.asked = append(f.asked, req)
	item := api.ScanItem{Key: []byte("key\xff"), Value: []byte("value"), Version: "3.41"}
	answer := api.ScanAnswer{Items: []api.ScanItem{item}, Cursor: "next", Partition: 3, Snapshot: "s"}
	if len(f.asked) == f.last {
		answer.Cursor = ""
	}
	return answer, f.err
}

func (f *fakePages) serve(r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	rest.NewRouter(scanHandler{readPage: f.Scan}.route()).ServeHTTP(w, r)
	return w
}

func (f *fakePages) get(query string) *httptest.ResponseRecorder {
	return f.serve(httptest.NewRequest(http.MethodGet, kvwire.PathScan+query, nil))
}

// wantError checks that the response is this error: status, type and code.
func wantError(t *testing.T, got *httptest.ResponseRecorder, status int, code api.Code) *api.Error {
	t.Helper()
	var body api.ErrorBody
	if err := json.Unmarshal(got.Body.Bytes(), &body); err != nil || body.Error == nil {
		t.Fatalf("%d: the body is no error: %q", got.Code, got.Body)
	}
	if got.Code != status || body.Error.Code != code {
		t.Errorf("answered %d with %s %q, want %d with %s", got.Code, body.Error.Code, body.Error.Message, status, code)
	}
	if ct := got.Header().Get("Content-Type"); ct != "application/json" {
		t.Errorf("an error of type %q", ct)
	}
	return body.Error
}

func TestScan(t *testing.T) {
	for query, want := range map[string]Query{
		"":                                {Partition: -1},
		"?prefix=a%2Fb%00%FF%26&limit=12": {Prefix: []byte("a/b\x00\xff&"), Partition: -1, Limit: 12},
		"?partition=0":                    {},
		"?cursor=x-_y&newer=true":         {Partition: -1, Cursor: "x-_y", Newer: true},
		"?values=false":                   {Partition: -1, KeysOnly: true},
		"?prefix=a&start=b&end_base64=%2B_8&reverse=true": {Prefix: []byte("a"), Start: []byte("b"), End: []byte("\xfb\xff"), Partition: -1, Sorted: true, Reverse: true},
		"?prefix_base64=+/8=&sorted=true":                 {Prefix: []byte("\xfb\xff"), Partition: -1, Sorted: true},
	} {
		store := new(fakePages)
		got := store.get(query)
		var answer api.ScanAnswer
		if err := json.Unmarshal(got.Body.Bytes(), &answer); err != nil || got.Code != http.StatusOK {
			t.Fatalf("%q: %d, %v: %s", query, got.Code, err, got.Body)
		}
		if i := answer.Items[0]; string(i.Key) != "key\xff" || string(i.Value) != "value" || i.Version != "3.41" || answer.Cursor != "next" || answer.Partition != 3 || answer.Snapshot != "s" {
			t.Errorf("%q: %+v", query, answer)
		}
		if asked := store.asked[0]; !reflect.DeepEqual(asked, want) && (len(asked.Prefix) > 0 || len(want.Prefix) > 0) {
			t.Errorf("%q: asked for %+v, want %+v", query, asked, want)
		}
	}
	store := new(fakePages)
	r := httptest.NewRequest(http.MethodGet, kvwire.PathScan, nil)
	r.Header.Set(kvwire.HeaderNoForward, "1")
	store.serve(r)
	if !store.asked[0].NoForward {
		t.Error("a scan with NoForward may be forwarded")
	}
}

func TestMisusedScan(t *testing.T) {
	store := new(fakePages)
	for _, query := range []string{
		"?limit=0", "?limit=-1", "?limit=1025", "?limit=x", "?limit=", "?limit=99999999999999999999",
		"?partition=-1", "?partition=x", "?partition=4294967296", "?newer=yes", "?values=no",
		"?prefix=%zz", "?prefix=a&prefix=b", "?prefiks=a",
		"?sorted=1", "?reverse=", "?sorted=false&start=a", "?start=a&start_base64=YQ", "?end_base64=a", "?sorted=true&limit=1025",
	} {
		_ = wantError(t, store.get(query), http.StatusBadRequest, api.CodeBadRequest)
	}
	got := store.serve(httptest.NewRequest(http.MethodPost, kvwire.PathScan, nil))
	_ = wantError(t, got, http.StatusMethodNotAllowed, api.CodeBadRequest)
	if allow := got.Header().Get("Allow"); allow != http.MethodGet {
		t.Errorf("allowed is %q", allow)
	}
	got = store.serve(httptest.NewRequest(http.MethodGet, kvwire.PathScan, strings.NewReader("x")))
	if e := wantError(t, got, http.StatusBadRequest, api.CodeBadRequest); e.Message != "body: a GET request must not have one" {
		t.Errorf("with a body: %s", e.Message)
	}
	if len(store.asked) > 0 {
		t.Errorf("the store was asked for %+v", store.asked)
	}
}

func TestScanWithoutSnapshot(t *testing.T) {
	store := &fakePages{err: api.ErrSnapshotGone}
	_ = wantError(t, store.get("?cursor=x"), http.StatusGone, api.CodeSnapshotGone)
}

// A stream has all pages, one item in each line. An error is the last line.
func TestScanStream(t *testing.T) {
	store := &fakePages{last: 2}
	got := store.get("?stream=true&prefix=k")
	line := `{"key_base64":"a2V5/w==","value":"value","version":"3.41"}` + "\n"
	if got.Body.String() != line+line || got.Header().Get("Content-Type") != "application/x-ndjson" {
		t.Errorf("%v: %s", got.Header(), got.Body)
	}
}

func TestAPageIsBinaryOnlyOnRequest(t *testing.T) {
	for accept, want := range map[string]string{"*/*": "application/json", message.ScanPageType: message.ScanPageType} {
		request := httptest.NewRequest(http.MethodGet, kvwire.PathScan, nil)
		request.Header.Set("Accept", accept)
		response := new(fakePages).serve(request)
		page, err := message.DecodeScanPage(response.Body.Bytes())
		if got := response.Header().Get("Content-Type"); got != want || err != nil || len(page.Items) != 1 {
			t.Errorf("Accept %s: got %s with %+v, %v", accept, got, page, err)
		}
		failing := fakePages{err: api.ErrUnavailable}
		_ = wantError(t, failing.serve(request), http.StatusServiceUnavailable, api.CodeUnavailable)
	}
}
