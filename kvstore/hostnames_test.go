package kvstore_test

import (
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
)

// recorded passes a request to the handler of the HTTP port, so that it may name any host.
func recorded(w *testworld.World, r *http.Request) *httptest.ResponseRecorder {
	answer := httptest.NewRecorder()
	w.HTTPServer().Handler.ServeHTTP(answer, r)
	return answer
}

func TestHostNamesOfBothOptionsApply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t, testworld.WithToken(identity.NewToken()), func(control *clusterkit.Options, o *kvstore.Options) {
			control.HostNames = "A.example.com."
			o.Anonymous = true
			o.HostNames = "https://*.b.example.com:443/"
			o.RedisAdvertiseAddr = "c.example.com:1"
		})
		conn := w.DialTLS(w.HTTPAddr)
		for host, known := range map[string]bool{"a.example.com": true, "x.b.example.com.": true, "c.example.com": true, "localhost.": true, "b.example.com": false} {
			if err := conn.ConnectionState().PeerCertificates[0].VerifyHostname(host); (err == nil) != known {
				t.Errorf("the certificate for %s: %v", host, err)
			}
			answer := recorded(w, httptest.NewRequest(http.MethodGet, "http://"+host+":8080/cluster", nil))
			if refused := strings.Contains(answer.Body.String(), "HOST_NAMES"); refused == known {
				t.Errorf("header Host %s: %d %s", host, answer.Code, answer.Body)
			}
		}
	})
}

func TestConsoleMayAskOtherPortsOfAHostName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t, func(_ *clusterkit.Options, o *kvstore.Options) { o.HostNames = "kv.example.com" })
		_, port, _ := net.SplitHostPort(w.HTTPAddr)
		for origin, want := range map[string]bool{"kv.example.com:" + port: true, "kv.example.com:1": false, "other.example.com:" + port: false} {
			r := httptest.NewRequest(http.MethodGet, "http://kv.example.com:2/cluster", nil)
			r.Header.Set("Origin", "http://"+origin)
			allowed := recorded(w, r).Header().Get("Access-Control-Allow-Origin") != ""
			if allowed != want {
				t.Errorf("a page of %s: want %v", origin, want)
			}
		}
	})
}
