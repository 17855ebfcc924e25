package kvstore

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
)

func TestNodesOnLoopbackAcceptTheirOwnName(t *testing.T) {
	n := unstarted(t, clusterkit.Options{AdvertiseAddr: "kv1.example.com"}, Options{}).node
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
		if _, err := New(clusterkit.Options{DataDir: t.TempDir()}, o); !errors.Is(err, clusterkit.ErrOptions) || !strings.Contains(err.Error(), want) {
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
