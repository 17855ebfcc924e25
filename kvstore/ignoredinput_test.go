package kvstore_test

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
)

// describedOperation is an operation of the store or the library in /openapi.json.
type describedOperation struct {
	RequestBody any
}

// describedOperations returns all operations by their request lines, such as "PUT /v1/kv/x".
func describedOperations(w *testworld.World) map[string]describedOperation {
	_, text := w.Send(identity.Login{}, "GET /openapi.json", nil)
	var document struct {
		Paths map[string]map[string]describedOperation
	}
	must(w.T, json.Unmarshal([]byte(text), &document))
	variable := regexp.MustCompile(`\{\w+\}`)
	operations := map[string]describedOperation{}
	for path, methods := range document.Paths {
		for method, operation := range methods {
			operations[strings.ToUpper(method)+" "+variable.ReplaceAllString(path, "x")] = operation
		}
	}
	return operations
}

func TestEveryWriteRejectsWhatItMustNotIgnore(t *testing.T) {
	reads := []string{"POST " + kvwire.PathMGet, "POST " + kvwire.PathChanges, "POST " + kvwire.PathDigests}
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		operations := describedOperations(w)
		if len(operations) < 60 {
			t.Fatalf("only %d operations are described", len(operations))
		}
		for request, operation := range operations {
			if strings.HasPrefix(request, "GET ") || slices.Contains(reads, request) {
				continue
			}
			rejects := func(header ...string) { expectHTTP(w, request, "{}", 400, "header "+header[0], header...) }
			rejects("If-Unmodified-Since", "Sat, 01 Jan 2000 00:00:00 GMT")
			rejects("X-Http-Method-Override", "GET")
			onKey := strings.Contains(request, kvwire.PathKV)
			if !onKey {
				rejects("If-Match", `"1.1"`)
			}
			if !onKey && request != "POST "+kvwire.PathLocks+"x" {
				rejects("If-None-Match", "*")
			}
			expectHTTP(w, request+"?dryrun=true", "", 400, "dryrun")
			expectHTTP(w, request+"?db=%zz", "", 400, "query")
			if operation.RequestBody == nil {
				expectHTTP(w, request, `{"dry_run":true}`, 400, "body")
			}
		}
	})
}

func TestRequestsThatWouldGiveAWrongResultAreRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		expectHTTP(w, "GET /nodes?version=1;wait=1s", "", 400, "malformed")
		expectHTTP(w, "PUT /metadata/k", "{\"value\":\"\xff\"}", 400, "UTF-8")
		expectHTTP(w, "PUT /metadata/k?cas=0", `{"value":"a"}`, 400, "cas")
		expectHTTP(w, "PUT /metadata/k", `{"value":"a"}`, 400, "If-Match", "If-Match", "*")
		expectHTTP(w, "POST /v1/locks/job", "ttl=1h", 400, "body")
		expectHTTP(w, "POST /v1/locks/job", "--b\r\nContent-Disposition: form-data; name=\"ttl\"\r\n\r\n1h\r\n--b--", 400, "body")
		expectHTTP(w, "POST /moves/cancel", `{"partitions":[]}`, 400, "is empty")
		expectHTTP(w, "POST /moves/cancel?partition=0", "", 400, "partition")
		expectHTTP(w, "POST /moves/pause?dry-run", "", 400, "dry-run")
		expectHTTP(w, "PUT /v1/kv/k", "v", 400, "If-Match", "If-Match", "")
		expectHTTP(w, "PUT /v1/kv/k", "v", 400, "Clusterkit-Db", "Clusterkit-Db", "1")
		for _, part := range []string{"bytes 5-6/7", "bytes 0-1/7", "bytes */7"} {
			expectHTTP(w, "PUT /v1/kv/k", "ab", 400, "partial", "Content-Range", part)
		}
		expectHTTP(w, "POST /v1/batch", `{"commands":[{"op":"delete","key":"a","k\u0065y":"b"}]}`, 400, "twice")
		for _, request := range []string{"POST /v1/batch", "POST /v1/commands", "POST " + kvwire.PathLoad, "PUT /metadata/k", "PUT /v1/users/x"} {
			expectHTTP(w, request, `{"commands":[{"op":"set","key":"a","value":"b"}]}`, 400, "header Clusterkit-T", kvwire.HeaderTTL, "5000")
		}
	})
}

func TestHeadersThatChangeNoResultAreAccepted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		for _, header := range [][]string{
			{"Content-Encoding", "gzip"},
			{"Content-Range", "bytes 0-1/*"},
			{"Range", "bytes=0-", "If-Range", `"1.1"`},
			{"Clusterkit-Db", "0"},
			{kvwire.HeaderLarge, "true"},
			{kvwire.HeaderTTL, "", kvwire.HeaderClient, "", kvwire.HeaderSeq, ""},
			{kvwire.HeaderTTL, "60000", kvwire.HeaderTTL, "70000"},
		} {
			expectHTTP(w, "PUT /v1/kv/k", "\x1f\x8b", 204, "", header...)
			expectHTTP(w, "GET /v1/kv/k", "", 200, "\x1f\x8b", "If-Match", "")
		}
		expectHTTP(w, "POST /v1/kv/k?op=append", "c", 200, "", "Content-Range", "bytes 2-2/3")
		expectHTTP(w, "GET /v1/count", "", 200, "", "If-Match", `"1.1"`)
		expectHTTP(w, "POST /v1/mget", `{"keys":["k"]}`, 200, "", "X-Http-Method-Override", "GET")
		expectHTTP(w, "POST /v1/batch", `{"commands":[{"op":"get","key":"k"}]}`, 200, "", kvwire.HeaderTTL, "5000", "If-Match", "")
		for _, seq := range []string{"2", "3"} { // the ID in the body counts
			const increment = `{"id":{"client":"a","seq":1},"commands":[["INCRBY","n","7"]]}`
			expectHTTP(w, "POST /v1/commands", increment, 200, "7", kvwire.HeaderClient, "a", kvwire.HeaderSeq, seq)
		}
		expectHTTP(w, "POST /v1/locks/a?ttl=1m", `{"host":"web-1","pid":7,"ttl":"1m"}`, 200, "token", "If-None-Match", "*")
		expectHTTP(w, "POST /v1/locks/b", strings.Repeat("job: 7 ", 20_000), 200, "token")
		expectHTTP(w, "GET /partitions/key?key=a&key=b", "", 200, `"a"`)
		expectHTTP(w, "PUT /metadata/k?actor=deploy", `{"value":"a","value":"b"}`, 204, "")
		expectHTTP(w, "POST /moves/resume?dry_run=false", "ticket=OPS-1", 204, "", kvwire.HeaderTTL, "5000", "If-Match", "*")
	})
}

func TestAReadHonoursIfMatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		const increment = "POST /v1/kv/n?op=increment"
		_, text := w.Send(identity.Login{}, increment, nil)
		var result api.Result
		must(t, json.Unmarshal([]byte(text), &result))
		expectHTTP(w, "GET /v1/kv/n", "", 200, "1", "If-Match", `"9.9", "`+result.Version+`"`)
		expectHTTP(w, "GET /v1/kv/n", "", 412, result.Version, "If-Match", `"9.9"`)
	})
}

func TestHarmlessInputIsAccepted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		expectHTTP(w, "POST /v1/locks/annotated?ttl=1s", `{"owner":"me"}`, 200, "token")
		// A service may pass the idempotency key of its own caller on to several writes.
		expectHTTP(w, "PUT /v1/kv/k", "first", 204, "", "Idempotency-Key", "order-1")
		expectHTTP(w, "PUT /v1/kv/k", "value", 204, "", "Idempotency-Key", "order-1", "Content-Encoding", "UTF-8", "Content-Range", "bytes 0-4/5",
			"If-Modified-Since", "0", "X-Forwarded-For", "10.0.0.1")
		expectHTTP(w, "GET /v1/kv/k", "", 200, "value", "If-None-Match", `"9.9"`, "Range", "bytes=0-", kvwire.HeaderTTL, "5")
		expectHTTP(w, "POST /v1/mget", `{"keys":["k"]}`, 200, "value", kvwire.HeaderClient, "a", kvwire.HeaderSeq, "1")
		expectHTTP(w, "POST /v1/locks/job", "{ }\n", 200, "token")
		expectHTTP(w, "POST /v1/locks/other", "x", 200, "token")
		expectHTTP(w, "GET /health?probe=lb&x=%zz", "", 200, "")
		expectHTTP(w, "GET /nodes?version=&wait=", "", 200, "nodes")
		expectHTTP(w, "POST /moves/resume?_=1700000000&nocache=1", "null", 204, "", "Idempotency-Key", "a")
	})
}
