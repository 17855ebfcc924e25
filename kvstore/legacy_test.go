package kvstore_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/testworld"
)

// expectHTTP sends a request, and checks the status and a part of the response.
func expectHTTP(w *testworld.World, request, body string, status int, part string, header ...string) {
	w.T.Helper()
	if got, text := w.Send(identity.Login{}, request, strings.NewReader(body), header...); got != status || !strings.Contains(text, part) {
		w.T.Errorf("%s %.100s %q: %d %s, want %d %s", request, body, header, got, text, status, part)
	}
}

func setMetadata(w *testworld.World, key, value string) {
	must(w.T, w.ClusterKit.SetMetadata(w.T.Context(), key, value))
	await.True(w.T, key, func() bool { return w.ClusterKit.Map().Metadata[key] == value })
}

func startConverted(t *testing.T) *testworld.World {
	t.Helper()
	return testworld.Start(t, func(control *clusterkit.Options, _ *kvstore.Options) {
		must(t, os.MkdirAll(control.DataDir, 0o700))
		must(t, os.WriteFile(filepath.Join(control.DataDir, "clusterkit-converted"), nil, 0o600))
	})
}

func TestWhatDecidesTheAPIVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startConverted(t)
		expectHTTP(w, "PUT /v1/kv/YWJj", "text", 204, "")
		expectHTTP(w, "PUT /v1/kv/abc", "old", 204, "")
		const get, text, base64 = `{"commands":[{"op":"get","key":"YWJj"}]}`, `"value":"text"`, `"value":"b2xk"`

		await.True(t, "a warning in the log", func() bool { return strings.Contains(w.Logged(), "LEGACY_JSON") })
		c := w.Client(client.Config{})
		for _, tt := range []struct {
			setting *bool
			status  int
			want    string
		}{{new(true), 200, base64}, {new(false), 200, text}, {nil, 400, "LEGACY_JSON=true"}} {
			w.SetLegacyJSON(tt.setting)
			expectHTTP(w, "POST /v1/batch", get, tt.status, tt.want)
			expectHTTP(w, "POST /v1/batch", get, tt.status, tt.want, api.HeaderNoForward, "1")
			expectHTTP(w, "POST /v1/batch", get, tt.status, tt.want, api.HeaderNoForward, "1", api.HeaderTimeout, "9000", "User-Agent", "curl")
			expectHTTP(w, "POST /v1/batch", get, tt.status, tt.want, api.HeaderNoForward, "1", api.HeaderTimeout, "9000") // an old node that forwards
			expectHTTP(w, "POST /v1/batch", get, 200, text, api.HeaderAPIVersion, "1")
			expectHTTP(w, "POST /v1/batch", get, 200, base64, api.HeaderAPIVersion, "0")
			expectHTTP(w, "GET /cluster", "", 400, "upgrade the node", api.HeaderAPIVersion, "2")
			expectHTTP(w, "GET /v1/scan", "", 400, api.HeaderAPIVersion, api.HeaderAPIVersion, "1", api.HeaderAPIVersion, "0")
			expectHTTP(w, "GET /v1/scan?prefix=abc&stream=true", "", 200, `"key":"abc"`)
			if got, err := c.MGet(t.Context(), "YWJj"); err != nil || string(got[0].Value) != "text" {
				t.Errorf("the client reads %v, %v", got, err)
			}
			if got := strings.Join(w.Engine().Warnings(), "\n"); strings.Contains(got, "LEGACY_JSON") != (tt.setting == nil) {
				t.Errorf("where the answer is %s, the warnings are %q", tt.want, got)
			}
		}
	})
}

func TestConvertedClusterRefusesOnlyAmbiguousRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startConverted(t)
		for request, body := range map[string]string{
			"POST /v1/batch":             `{"commands":[{"op":"set","key":"YWJj","value":"` + strings.Repeat("YWJj", 250_000) + `"}]}`,
			"POST /v1/mget":              `{"keys":["YWJj"]}`,
			"GET /v1/scan":               "",
			"POST /v1/kv/k?op=increment": "",
			"POST /v1/kv/k?op=set":       "v",
			"POST /v1/kv/k?op=expire":    "",
		} {
			expectHTTP(w, request, body, 400, "LEGACY_JSON=false")
		}
		if status, keys := w.Send(identity.Login{}, "GET /v1/scan?stream=true", nil); status != 200 || keys != "" {
			t.Errorf("after refused requests, the store has %d %.100s", status, keys)
		}
		expectHTTP(w, "PUT /v1/kv/k", "v", 204, "", api.HeaderTTL, "60000")
		expectHTTP(w, "GET /v1/kv/k", "", 200, "v")
		expectHTTP(w, "GET /v1/scan?values=false", "", 200, `"ttl_ms"`)
		expectHTTP(w, "POST /v1/kv/k?op=expire", "", 200, `"found":true`, api.HeaderTTL, "60000")
		expectHTTP(w, "POST /v1/kv/k?op=set&ttl=1h", "w", 200, `"value":"v"`)
		expectHTTP(w, "POST /v1/kv/k?op=check", "w", 200, "")
		expectHTTP(w, "DELETE /v1/kv/k", "", 204, "", api.HeaderTTL, "60000")
		expectHTTP(w, "POST /v1/locks/job?ttl=10s", "", 200, "token")
		expectHTTP(w, "GET /v1/batch", "", 405, "POST")
	})
}

func TestLegacyRequestsKeepTheirMeaning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		w.SetLegacyJSON(new(true))
		// The old client leaves out an empty value and a delta of 0.
		expectHTTP(w, "POST /v1/batch", `{"commands":[{"op":"set","key":"/w=="}]}`, 200, "version")
		expectHTTP(w, "GET /v1/scan?prefix=%FF", "", 200, `{"key":"/w==","value":""`)
		expectHTTP(w, "POST /v1/batch", `{"commands":[{"op":"increment","key":"bg==","ttl_ms":1,"report":true,"value":"eA=="}]}`, 200, `"value":"MA=="`)
		expectHTTP(w, "POST /v1/kv/n?op=increment", "", 200, `"value":"MQ==","number":1`, api.HeaderTTL, "1")
		expectHTTP(w, "POST /v1/kv/n?op=expire", "", 200, `"found":true`)
		expectHTTP(w, "POST /v1/mget", `{"keys":["bg=="]}`, 200, `"value":"MQ=="`)
		expectHTTP(w, "GET /v1/kv/n?nocache=1", "", 200, "1")
		expectHTTP(w, "POST /v1/mget", `{"keys":["user:1"]}`, 400, api.HeaderAPIVersion)
		expectHTTP(w, "POST /v1/batch", `{"commands":[{"op":"check","key":"bg=="}]}`, 400, api.HeaderAPIVersion)
	})
}

func TestP99MultipleIsAcceptedWithoutEffect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		expectHTTP(w, "PUT "+api.PathThrottle, `{"p99_multiple":3}`, 204, "")
		if got := w.Migrations().Migrations().Throttle.Override; got != nil {
			t.Errorf("the throttle is %v", got)
		}
		await.True(t, "a warning in the log", func() bool { return strings.Contains(w.Logged(), "p99_multiple has no effect") })
		setMetadata(w, "kvstore/migration", `{"bytes_per_second":1048576,"p99_multiple":3}`)
		expectHTTP(w, "PUT "+api.PathThrottle, `{"copies":5,"p99_multiple":2}`, 204, "")
		await.True(t, "both limits", func() bool {
			got := w.Migrations().Migrations().Throttle
			return got.BytesPerSecond == 1<<20 && got.Copies == 5
		})
		expectHTTP(w, "GET "+api.PathMigrations, "", 200, `"rate":1048576`)
	})
}
