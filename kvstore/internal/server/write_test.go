package server_test

import (
	"net/http"
	"reflect"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Each request is translated into the right command.
func TestCommands(t *testing.T) {
	key := []byte("key")
	for name, tc := range map[string]struct {
		method, query, body string
		header              []string
		want                api.Batch
		status              int
	}{
		"set":             {"PUT", "", "v", nil, api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: key, Value: []byte("v")}}}, 204},
		"set for a while": {"PUT", "?ttl=1.5s", "v", nil, api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: key, Value: []byte("v"), TTL: 1500}}}, 204},
		"set if absent":   {"PUT", "", "v", []string{"If-None-Match", "*"}, api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: key, Value: []byte("v"), If: api.IfAbsent}}}, 204},
		"set if present":  {"PUT", "", "v", []string{"If-Match", "*"}, api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: key, Value: []byte("v"), If: api.IfPresent}}}, 204},
		"set if version":  {"PUT", "", "v", []string{"If-Match", `"2.7"`}, api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: key, Value: []byte("v"), If: api.IfVersion, Version: "2.7"}}}, 204},
		"set once": {"PUT", "", "v", []string{kvwire.HeaderClient, "me", kvwire.HeaderSeq, "7"},
			api.Batch{ID: &api.RequestID{Client: "me", Seq: 7}, Commands: []api.Command{{Op: api.OpSet, Key: key, Value: []byte("v")}}}, 204},
		"delete":                  {"DELETE", "", "", nil, api.Batch{Commands: []api.Command{{Op: api.OpDelete, Key: key}}}, 204},
		"delete if version":       {"DELETE", "", "", []string{"If-Match", `"2.7"`}, api.Batch{Commands: []api.Command{{Op: api.OpDelete, Key: key, If: api.IfVersion, Version: "2.7"}}}, 204},
		"get and set":             {"POST", "?op=set", "v", nil, api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: key, Value: []byte("v"), Report: true}}}, 200},
		"get and delete":          {"POST", "?op=delete", "", nil, api.Batch{Commands: []api.Command{{Op: api.OpDelete, Key: key, Report: true}}}, 200},
		"get with all there is":   {"POST", "?op=get", "", nil, api.Batch{Commands: []api.Command{{Op: api.OpGet, Key: key}}}, 200},
		"increment":               {"POST", "?op=increment", "", nil, api.Batch{Commands: []api.Command{{Op: api.OpIncrement, Key: key, Delta: 1}}}, 200},
		"decrement":               {"POST", "?op=increment&delta=-5", "", nil, api.Batch{Commands: []api.Command{{Op: api.OpIncrement, Key: key, Delta: -5}}}, 200},
		"append":                  {"POST", "?op=append", "v", nil, api.Batch{Commands: []api.Command{{Op: api.OpAppend, Key: key, Value: []byte("v")}}}, 200},
		"get and set for a while": {"POST", "?op=set&ttl=1h", "v", nil, api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: key, Value: []byte("v"), TTL: 3600_000, Report: true}}}, 200},
		"expire":                  {"POST", "?op=expire&ttl=9ms", "", nil, api.Batch{Commands: []api.Command{{Op: api.OpExpire, Key: key, TTL: 9}}}, 200},
		"persist":                 {"POST", "?op=expire&ttl=0", "", nil, api.Batch{Commands: []api.Command{{Op: api.OpExpire, Key: key}}}, 200},
	} {
		t.Run(name, func(t *testing.T) {
			base, store := start(t, nil)
			got := do(t, tc.method, base+kvwire.PathKV+"key"+tc.query, strings.NewReader(tc.body), tc.header...)
			if got.StatusCode != tc.status {
				t.Fatalf("%s: %s", got.Status, got.body)
			}
			if a := <-store.asked; !reflect.DeepEqual(a.batch, tc.want) {
				t.Errorf("executed %+v, want %+v", a.batch, tc.want)
			}
			if tc.method == "DELETE" {
				return
			}
			if got.Header.Get(kvwire.HeaderVersion) != "3.41" || got.Header.Get("ETag") != `"3.41"` {
				t.Errorf("version %q, tag %q", got.Header.Get(kvwire.HeaderVersion), got.Header.Get("ETag"))
			}
			if tc.status == 200 && strings.TrimSpace(string(got.body)) != `{"found":true,"version":"3.41","value":"value"}` {
				t.Errorf("answered %s", got.body)
			}
		})
	}
}

func TestInvalidRequests(t *testing.T) {
	for name, tc := range map[string]struct {
		method, query string
		header        []string
		word          string
	}{
		"no operation":           {"POST", "", nil, "use get, set, delete, increment, append, expire or check"},
		"misspelt delta":         {"POST", "?op=increment&dleta=5", nil, "dleta"},
		"delta of no increment":  {"POST", "?op=append&delta=5", nil, "delta"},
		"unknown operation":      {"POST", "?op=frob", nil, "frob"},
		"delta is no number":     {"POST", "?op=increment&delta=x", nil, "delta"},
		"version without quotes": {"PUT", "", []string{"If-Match", "2.7"}, "If-Match"},
		"weak version":           {"PUT", "", []string{"If-Match", `W/"2.7"`}, "If-Match"},
		"several versions":       {"PUT", "", []string{"If-Match", `"2.7", "2.8"`}, "If-Match"},
		"empty version":          {"PUT", "", []string{"If-Match", `""`}, "If-Match"},
		"none of a version":      {"PUT", "", []string{"If-None-Match", `"2.7"`}, "If-None-Match"},
		"both conditions":        {"PUT", "", []string{"If-None-Match", "*", "If-Match", "*"}, "If-Match"},
		"TTL without unit":       {"PUT", "?ttl=10", nil, `query ttl: "10" has no unit: use 10s or 10ms`},
		"TTL of nothing":         {"PUT", "?ttl=0", nil, "out of range"},
		"negative TTL":           {"PUT", "?ttl=-5s", nil, "out of range"},
		"TTL below the unit":     {"PUT", "?ttl=500us", nil, "out of range"},
		"TTL of ages":            {"PUT", "?ttl=876001h", nil, "out of range"},
		"TTL in words":           {"PUT", "?ttl=soon", nil, "not a duration"},
		"empty TTL":              {"PUT", "?ttl=", nil, "not a duration"},
		"two TTLs":               {"PUT", "?ttl=1s&ttl=2s", nil, "query ttl: use it only once"},
		"TTL in two places":      {"PUT", "?ttl=5s", []string{kvwire.HeaderTTL, "5000"}, "only the query"},
		"TTL header with a unit": {"PUT", "", []string{kvwire.HeaderTTL, "5s"}, "milliseconds"},
		"needless TTL header":    {"POST", "?op=append", []string{kvwire.HeaderTTL, "5000"}, "only set and expire"},
		"misspelt TTL":           {"PUT", "?tll=10s", nil, "query tll: unknown parameter, use ttl"},
		"TTL of a DELETE":        {"DELETE", "?ttl=10s", nil, "unknown parameter"},
		"database 16":            {"PUT", "?db=16", nil, "from 0 to 15"},
		"all databases":          {"GET", "?db=all", nil, "from 0 to 15"},
		"parameter of a GET":     {"GET", "?ttl=10s", nil, "unknown parameter"},
		"no URL encoding":        {"PUT", "?ttl=%zz", nil, "percent-encode"},
		"TTL of an increment":    {"POST", "?op=increment&ttl=10s", nil, "query ttl: only set and expire support it"},
		"expiry without TTL":     {"POST", "?op=expire", nil, "ttl=0 for no expiry"},
		"half an ID":             {"PUT", "", []string{kvwire.HeaderClient, "me"}, kvwire.HeaderSeq},
		"the other half":         {"DELETE", "", []string{kvwire.HeaderSeq, "1"}, kvwire.HeaderClient},
		"negative sequence":      {"PUT", "", []string{kvwire.HeaderClient, "me", kvwire.HeaderSeq, "-1"}, kvwire.HeaderSeq},
	} {
		t.Run(name, func(t *testing.T) {
			base, store := start(t, nil)
			got := wantError(t, do(t, tc.method, base+kvwire.PathKV+"key"+tc.query, nil, tc.header...), http.StatusBadRequest, api.CodeBadRequest)
			if !strings.Contains(got.Message, tc.word) {
				t.Errorf("the message does not mention %s: %s", tc.word, got.Message)
			}
			wantNotAsked(t, store)
		})
	}
}

// Parameters that an operation does not support are refused, not ignored.
// Otherwise a delta in the body would be ignored, and 1 would be added.
func TestBodyOfAnOperationWithoutValue(t *testing.T) {
	for _, op := range []api.Op{api.OpGet, api.OpDelete, api.OpIncrement, api.OpExpire} {
		t.Run(string(op), func(t *testing.T) {
			base, store := start(t, nil)
			got := wantError(t, do(t, "POST", base+kvwire.PathKV+"key?op="+string(op), strings.NewReader("5")), http.StatusBadRequest, api.CodeBadRequest)
			if !strings.HasPrefix(got.Message, "body: ") || !strings.Contains(got.Message, "delta") {
				t.Errorf("the message does not say where a delta goes: %s", got.Message)
			}
			wantNotAsked(t, store)
		})
	}
}

// JSON errors are reported in the terms of the API, not of Go.
func TestInvalidJSON(t *testing.T) {
	base, store := start(t, nil)
	for body, want := range map[string]string{
		`{"keys":"a"}`:            "keys: expected an array, got string: send JSON like",
		`[]`:                      "expected an object, got array",
		`{"keys":[7]}`:            "keys: expected a string, got number",
		`{"keys_base64":["!"]}`:   "not valid base64",
		`{"kyes":[]}`:             `unknown field "kyes"`,
		`{"keys":["a"]}}`:         "there is more data after the JSON value",
		`{"keys":["a"]} x`:        "there is more data after the JSON value",
		`{"keys":["a"`:            "unexpected EOF",
		`{"keys":["\udcff"]}`:     "not valid Unicode",
		`{"keys":["a"],"keys":0}`: `field "keys" appears twice`,
		``:                        "it is empty: send JSON like",
		`{}`:                      "keys: use either keys or",
	} {
		got := wantError(t, do(t, "POST", base+kvwire.PathMGet, strings.NewReader(body)), http.StatusBadRequest, api.CodeBadRequest)
		if !strings.Contains(got.Message, want) || strings.Contains(got.Message, "Go ") {
			t.Errorf("%s: %s, want %q", body, got.Message, want)
		}
	}
	wantNotAsked(t, store)
}

func TestTimeLeft(t *testing.T) {
	base, store := start(t, nil)
	if got := do(t, http.MethodGet, base+kvwire.PathKV+"key", nil); got.Header.Get(kvwire.HeaderTTL) != "" || got.Header.Get("ETag") != `"3.41"` {
		t.Errorf("for ever: %v", got.Header)
	}
	<-store.asked
	store.ttl = 70
	if got := do(t, http.MethodGet, base+kvwire.PathKV+"key", nil); got.Header.Get(kvwire.HeaderTTL) != "70" {
		t.Errorf("for a while: %v", got.Header)
	}
}

func TestMGet(t *testing.T) {
	base, store := start(t, nil)
	got := do(t, http.MethodPost, base+kvwire.PathMGet, strings.NewReader(`{"keys":["a","b"]}`), kvwire.HeaderNoForward, "1")
	if got.StatusCode != http.StatusOK || strings.TrimSpace(string(got.body)) != `{"results":[{},{}]}` {
		t.Errorf("%s: %s", got.Status, got.body)
	}
	if a := <-store.asked; a.method != "mget" || !a.req.NoForward || !reflect.DeepEqual(a.keys, [][]byte{[]byte("a"), []byte("b")}) {
		t.Errorf("asked %+v", a)
	}
	_ = wantError(t, do(t, http.MethodPost, base+kvwire.PathMGet, strings.NewReader(`["a"]`)), http.StatusBadRequest, api.CodeBadRequest)
	if got := do(t, http.MethodGet, base+kvwire.PathMGet, nil); got.StatusCode != http.StatusMethodNotAllowed {
		t.Errorf("GET: %s", got.Status)
	}
}

// A method without a body refuses one, because a client that sends a body
// expects it to have an effect.
func TestNeedlessBody(t *testing.T) {
	base, store := start(t, nil)
	for _, tc := range []struct{ method, path string }{{"GET", kvwire.PathKV + "key"}, {"DELETE", kvwire.PathKV + "key"}} {
		got := wantError(t, do(t, tc.method, base+tc.path, strings.NewReader("x")), http.StatusBadRequest, api.CodeBadRequest)
		if want := "body: a " + tc.method + " request must not have one"; got.Message != want {
			t.Errorf("%s: %s", tc.method, got.Message)
		}
		wantNotAsked(t, store)
	}
}
