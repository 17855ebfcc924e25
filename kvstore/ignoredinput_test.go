package kvstore_test

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/testworld"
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

func TestEveryWriteRejectsWhatItWouldIgnore(t *testing.T) {
	reads := []string{"POST " + api.PathMGet, "POST " + api.PathChanges, "POST " + api.PathDigests}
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
			rejects("Content-Encoding", "gzip")
			rejects("Content-Range", "bytes 5-6/7")
			rejects("If-Unmodified-Since", "Sat, 01 Jan 2000 00:00:00 GMT")
			rejects("X-Http-Method-Override", "GET")
			rejects("Clusterkit-Db", "1")
			rejects(api.HeaderClient, "")
			rejects(api.HeaderSeq, "1", api.HeaderSeq, "2")
			onKey := strings.Contains(request, api.PathKV)
			if !onKey {
				rejects("If-Match", "")
				rejects("If-Match", `"1.1"`)
				rejects("If-None-Match", "*")
			}
			if !strings.HasPrefix(request, "DELETE ") {
				rejects("Clusterkit-Ttl", "")
				if !onKey && !strings.Contains(request, api.PathLocks) {
					rejects("Clusterkit-Ttl", "5000")
				}
			}
			for _, version := range []string{"0", api.Version} {
				expectHTTP(w, request+"?dryrun=true", "", 400, "dryrun", api.HeaderAPIVersion, version)
				expectHTTP(w, request+"?db=%zz", "", 400, "query", api.HeaderAPIVersion, version)
			}
			if operation.RequestBody == nil {
				expectHTTP(w, request, `{"dry_run":true}`, 400, "body")
			}
		}
	})
}

func TestAmbiguousRequestsAreRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		expectHTTP(w, "GET /partitions/key?key=a&key=b", "", 400, "only once")
		expectHTTP(w, "GET /nodes?version=1;wait=1s", "", 400, "malformed")
		expectHTTP(w, "GET /v1/count", "", 400, "If-Match", "If-Match", `"1.1"`)
		expectHTTP(w, "PUT /metadata/k", `{"value":"a","Value":"b"}`, 400, "twice")
		expectHTTP(w, "PUT /metadata/k", `{"value":"a"}}`, 400, "more data")
		expectHTTP(w, "PUT /metadata/k", "{\"value\":\"\xff\"}", 400, "UTF-8")
		expectHTTP(w, "POST /v1/locks/job", "ttl=1h", 400, "body")
		expectHTTP(w, "POST /moves/cancel", `{"partitions":[]}`, 400, "is empty")
		expectHTTP(w, "PUT /v1/kv/k", "v", 400, "If-Match", "If-Match", "")
		expectHTTP(w, "PUT /v1/kv/k", "v", 400, "neither", api.HeaderLarge, "deny")
		expectHTTP(w, "POST /v1/users/x/token", "", 400, "request ID", api.HeaderClient, "a", api.HeaderSeq, "1")
		expectHTTP(w, "POST /v1/batch", `{"commands":[{"op":"delete","key":"a","k\u0065y":"b"}]}`, 400, "twice")
		expectHTTP(w, "POST /v1/batch", `{"id":{"client":"b","seq":1},"commands":[]}`, 400, "id differs", api.HeaderClient, "b", api.HeaderSeq, "2")
		const withID = `{"id":{"client":"a","seq":1},"commands":[["DEL","a"]]}`
		expectHTTP(w, "POST /v1/commands", withID, 400, "id differs", api.HeaderClient, "a", api.HeaderSeq, "2")
		expectHTTP(w, "POST /v1/commands", withID, 200, "", api.HeaderClient, "a", api.HeaderSeq, "1")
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
		expectHTTP(w, "GET /v1/kv/k", "", 200, "value", "If-None-Match", `"9.9"`, "Range", "bytes=0-", api.HeaderTTL, "5")
		expectHTTP(w, "POST /v1/mget", `{"keys":["k"]}`, 200, "value", api.HeaderClient, "a", api.HeaderSeq, "1")
		expectHTTP(w, "POST /v1/locks/job", "{ }\n", 200, "token")
		expectHTTP(w, "POST /v1/locks/other", "x", 200, "token")
		expectHTTP(w, "GET /health?probe=lb&x=%zz", "", 200, "")
		expectHTTP(w, "GET /nodes?version=&wait=", "", 200, "nodes")
		expectHTTP(w, "POST /moves/resume?_=1700000000&nocache=1", "null", 204, "", "Idempotency-Key", "a")
	})
}
