package kvstore

import (
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/identity"
)

func TestHostNamesOfBothOptionsApply(t *testing.T) {
	t.Parallel()
	control := onFreePorts(t)
	control.Token, control.HostNames = identity.NewToken(), "A.example.com."
	s := embed(t, control, Options{Anonymous: true, HostNames: "https://*.b.example.com:443/", RedisAddr: ":0", RedisAdvertiseAddr: "c.example.com:1"})
	must(t, s.Start(t.Context()))
	conn, err := tls.Dial("tcp", s.ck.Self().IP, &tls.Config{InsecureSkipVerify: true})
	must(t, err)
	defer conn.Close()
	for host, known := range map[string]bool{"a.example.com": true, "x.b.example.com.": true, "c.example.com": true, "localhost.": true, "b.example.com": false} {
		if err := conn.ConnectionState().PeerCertificates[0].VerifyHostname(host); (err == nil) != known {
			t.Errorf("the certificate for %s: %v", host, err)
		}
		answer := httptest.NewRecorder()
		s.node.admit(http.NotFoundHandler()).ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "http://"+host+":8080/cluster", nil))
		if refused := strings.Contains(answer.Body.String(), "HOST_NAMES"); refused == known {
			t.Errorf("header Host %s: %d %s", host, answer.Code, answer.Body)
		}
	}
}

func TestConsoleMayAskOtherPortsOfAHostName(t *testing.T) {
	t.Parallel()
	s := embed(t, onFreePorts(t), Options{HostNames: "kv.example.com"})
	must(t, s.Start(t.Context()))
	_, port, _ := net.SplitHostPort(s.ck.Self().IP)
	for origin, want := range map[string]bool{"kv.example.com:" + port: true, "kv.example.com:1": false, "other.example.com:" + port: false} {
		r := httptest.NewRequest(http.MethodGet, "http://kv.example.com:2/cluster", nil)
		if r.Header.Set("Origin", "http://"+origin); s.node.fromConsole(httptest.NewRecorder(), r) != want {
			t.Errorf("a page of %s: want %v", origin, want)
		}
	}
}

func TestNodesOnLoopbackAcceptTheirOwnName(t *testing.T) {
	control := onFreePorts(t)
	control.AdvertiseAddr = "kv1.example.com"
	n := embed(t, control, Options{}).node // it connects nowhere before its start
	n.loopback = true
	for host, want := range map[string]int{"kv1.example.com": http.StatusNotFound, "other.example.com": http.StatusForbidden} {
		answer := httptest.NewRecorder()
		n.admit(http.NotFoundHandler()).ServeHTTP(answer, httptest.NewRequest(http.MethodPost, "http://"+host+"/cluster/join", nil))
		if answer.Code != want {
			t.Errorf("%s: %d, want %d", host, answer.Code, want)
		}
	}
}

func TestBadNamesOfAStoreAreRefused(t *testing.T) {
	for want, o := range map[string]Options{
		"HostNames: \"*\"":  {HostNames: "*"},
		"set RedisAddr too": {RedisAdvertiseAddr: "lb"},
		"is a wildcard":     {RedisAddr: ":0", RedisAdvertiseAddr: "*.example.com"},
		"to listen on":      {RedisAddr: ":0", RedisAdvertiseAddr: "0.0.0.0:6379"},
	} {
		if _, err := New(onFreePorts(t), o); !errors.Is(err, clusterkit.ErrOptions) || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v", o, err)
		}
	}
	if _, err := hostNamesOf(clusterkit.Options{Token: "set"}, Options{HostNames: "a"}); !errors.Is(err, clusterkit.ErrOptions) {
		t.Errorf("a name that the certificate lacks: %v", err)
	}
}

func TestPublishedRedisAddress(t *testing.T) {
	for _, tc := range []struct{ http, advertise, redis, redisAdvertise, want string }{
		{"10.0.0.1:1", "", "[::]:2", "", ":2"},
		{"10.0.0.1:1", "public", "10.0.0.1:2", "", ":2"},
		{"0.0.0.0:1", "public", "10.0.0.1:2", "", ":2"},
		{"10.0.0.1:1", "public", "10.9.0.1:2", "", "10.9.0.1:2"},
		{"10.0.0.1:1", "public", ":2", "FD00::1", "[fd00::1]:2"},
		{"10.0.0.1:1", "", ":2", " rediss://LB.example.:3/ ", "lb.example:3"},
	} {
		control := clusterkit.Options{HTTPAddr: tc.http, AdvertiseAddr: tc.advertise}
		if got := ControlOptions(control, Options{RedisAddr: tc.redis, RedisAdvertiseAddr: tc.redisAdvertise}).Services[RedisService]; got != tc.want {
			t.Errorf("%+v: %q", tc, got)
		}
	}
}
