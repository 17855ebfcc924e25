package kvstore_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

var anonymous identity.Login

func TestPanicFailsOnlyItsRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		w.ClusterKit.HandleFunc("GET /early", func(http.ResponseWriter, *http.Request) { panic("bug") })
		w.ClusterKit.HandleFunc("GET /late", func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, "the first part")
			panic("bug")
		})
		if status, text := w.Send(anonymous, "GET /early", nil); !strings.Contains(text, `"outcome_unknown"`) {
			t.Errorf("before the response: %d %s", status, text)
		}
		if status, text := w.Send(anonymous, "GET /late", nil); status != 0 {
			t.Errorf("a part looks like a whole response: %d %s", status, text)
		}
		if n := w.Metric("kvstore_request_panics_total"); n != 2 {
			t.Errorf("%v panics were counted", n)
		}
		await.True(t, "the stack in the log", func() bool { return strings.Contains(w.Logged(), "requests_test.go") })
	})
}

func TestLongListsAreRefusedInLittleMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		w.Send(anonymous, "PUT /v1/kv/large", strings.NewReader(strings.Repeat("x", 1_000_000)))
		for _, tc := range []struct {
			path, field, element string
			count                int
			want                 string
		}{
			{"/v1/batch", "commands", `{}`, 780_000, "commands: there are more than 131072"},
			{"/v1/batch", "commands", `{"op":"append","key":"large","value":"x"}`, 1024, "the answer would have"},
			{"/v1/batch", "commands", `{"op":"get","key":"k"}`, 1024, "results"},
			{"/v1/mget", "keys", `""`, 780_000, "keys: there are more than 131072"},
			{"/v1/mget", "keys_base64", `""`, 780_000, "keys_base64: there are more than 131072"},
			{engine.Path + "changes", "after", `{}`, 340_000, "after: there are more than 16384"},
			{"/moves/plan", "drain", `""`, 170_000, "drain: there are more than 20000"},
		} {
			body := fmt.Sprintf(`{%q:[%s%s]}`, tc.field, strings.Repeat(tc.element+",", tc.count-1), tc.element)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, text := w.Send(anonymous, "POST "+tc.path, strings.NewReader(body))
			runtime.ReadMemStats(&after)
			allowed := uint64(40 << 20)
			if strings.Contains(tc.element, "append") { // it may go on until it has the largest answer
				allowed += uint64(limits.Large.Batch.Answer)
			}
			if used := after.TotalAlloc - before.TotalAlloc; used > allowed || !strings.Contains(text, tc.want) {
				t.Errorf("%s with %d of %s allocates %d MiB: %.200s", tc.path, tc.count, tc.element, used>>20, text)
			}
		}
	})
}

func TestStreamsBehindNginx(t *testing.T) {
	need.FullSpeed(t)
	t.Parallel()
	w, dir, proxy := testworld.Start(t, testworld.OnLoopback(t)), t.TempDir(), freeport.Addr(t)
	config := filepath.Join(dir, "nginx.conf")
	must(t, os.WriteFile(config, fmt.Appendf(nil, `daemon off; master_process off; pid pid; error_log stderr; events {}
		http {
			access_log off;
			client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
			server { listen %s; location / { proxy_pass http://%s; } }
		}`, proxy, w.HTTPAddr), 0o600))
	testworld.RunServer(t, proxy, "nginx", "-p", dir, "-c", config)
	next := w.Watch(proxy, anonymous)
	w.Send(anonymous, "PUT /v1/kv/first", strings.NewReader("v"))
	if changes, err := next(); err != nil || changes[0].Key != "first" {
		t.Errorf("got %v, %v", changes, err)
	}

	for i := range 32 {
		w.Send(anonymous, fmt.Sprint("PUT /v1/kv/", i), strings.NewReader(strings.Repeat("x", 1_000_000)))
	}
	for _, cut := range []bool{false, true} {
		resp, err := http.Get("http://" + proxy + "/v1/scan?stream=true")
		must(t, err)
		if cut {
			must(t, w.HTTPServer().Close())
		}
		text, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if lines := strings.Count(string(text), "\n"); err == nil && lines != 33 || err != nil && !cut {
			t.Errorf("cut %v: the scan ends after %d keys with %v", cut, lines, err)
		}
	}
}
