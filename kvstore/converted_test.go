package kvstore_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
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

func converted(t *testing.T) func(*clusterkit.Options, *kvstore.Options) {
	return func(control *clusterkit.Options, _ *kvstore.Options) {
		must(t, os.MkdirAll(control.DataDir, 0o700))
		must(t, os.WriteFile(filepath.Join(control.DataDir, "clusterkit-converted"), nil, 0o600))
	}
}

func TestOnlyAPIVersion1IsServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		const set = `{"commands":[{"op":"set","key":"YWJj","value":"YWJj"}]}`
		expectHTTP(w, "POST /v1/batch", set, 400, "version 0 was removed", kvwire.HeaderAPIVersion, "0")
		expectHTTP(w, "POST /v1/batch", set, 400, "upgrade the node", kvwire.HeaderAPIVersion, "2")
		expectHTTP(w, "POST /v1/batch", set, 400, kvwire.HeaderAPIVersion, kvwire.HeaderAPIVersion, "1", kvwire.HeaderAPIVersion, "0")
		expectHTTP(w, "GET /v1/count", "", 200, `"count":0`)
		expectHTTP(w, "POST /v1/batch", set, 200, "version")
		expectHTTP(w, "GET /v1/kv/YWJj", "", 200, "YWJj", kvwire.HeaderAPIVersion, "1")
	})
}

func TestConvertedClusterRejectsJSONThatMayBeBase64(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t, converted(t))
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
		expectHTTP(w, "GET /v1/count", "", 200, `"count":0`)

		expectHTTP(w, "PUT /v1/kv/k", "v", 204, "")
		expectHTTP(w, "GET /v1/kv/k", "", 200, "v")
		expectHTTP(w, "POST /v1/mget", `{"keys":["k"]}`, 200, `"value":"v"`, kvwire.HeaderAPIVersion, "1")
		if got, err := w.Client(client.Config{}).MGet(t.Context(), "k"); err != nil || string(got[0].Value) != "v" {
			t.Errorf("the client reads %v, %v", got, err)
		}
		expectHTTP(w, "DELETE /v1/kv/k", "", 204, "")
		expectHTTP(w, "POST /v1/locks/job?ttl=10s", "", 200, "token")
	})
}

func TestConvertedClusterCanAssumeText(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t, converted(t), func(_ *clusterkit.Options, o *kvstore.Options) { o.AssumeText = true })
		expectHTTP(w, "PUT /v1/kv/YWJj", "text", 204, "")
		expectHTTP(w, "POST /v1/mget", `{"keys":["YWJj"]}`, 200, `"value":"text"`)
	})
}

// Earlier releases have stored a field that no longer exists.
func TestStoredThrottleWithAnUnknownFieldStaysInForce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		setMetadata(w, "kvstore/migration", `{"bytes_per_second":1048576,"p99_multiple":3}`)
		expectHTTP(w, "PUT "+kvwire.PathThrottle, `{"copies":4,"p99_multiple":2}`, 400, "p99_multiple")
		expectHTTP(w, "PUT "+kvwire.PathThrottle, `{"copies":5}`, 204, "")
		await.True(t, "both limits", func() bool {
			got := w.Migrations().Migrations().Throttle
			return got.BytesPerSecond == 1<<20 && got.Copies == 5
		})
	})
}
