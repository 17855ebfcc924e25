package main

import (
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
)

func TestTheWelcomeSaysHowToReachTheRedisPort(t *testing.T) {
	secure := kvstore.Options{RedisAddr: "127.0.0.1:7001"}
	for name, tc := range map[string]struct {
		config config
		want   []string
	}{
		"off": {config{}, []string{"off", "RESP_ADDR=:6379"}},
		"open": {
			config{store: kvstore.Options{RedisAddr: "127.0.0.1:7001", Anonymous: true}},
			[]string{"127.0.0.1:7001", "redis-cli -h 127.0.0.1 -p 7001 ping"},
		},
		"all addresses": {
			config{store: kvstore.Options{RedisAddr: "0.0.0.0:7001", Anonymous: true}},
			[]string{"0.0.0.0:7001", "redis-cli -h 127.0.0.1 -p 7001 ping"},
		},
		"users": {config{store: secure, JoinTokenFile: "my data/join-token"}, []string{
			"export JOIN_TOKEN_FILE='my data/join-token' KVCTL_ENDPOINTS=127.0.0.1:8080",
			"kvctl authority > ca.pem",
			`redis-cli -h 127.0.0.1 -p 7001 --tls --cacert ca.pem -a "$TOKEN" ping`,
		}},
		"token in a setting": {config{store: secure, control: clusterkit.Options{Token: "a secret"}}, []string{"export JOIN_TOKEN=... "}},
		"own certificate":    {config{store: secure, TLSCertFile: "node.pem"}, []string{"CA that issued TLS_CERT_FILE"}},
	} {
		got := tc.config.redisWelcome("127.0.0.1:8080")
		for _, want := range tc.want {
			if !strings.Contains(got, want) || strings.Contains(got, "a secret") {
				t.Errorf("%s: want %q in:\n%s", name, want, got)
			}
		}
	}
}

// A node with cluster settings prints no welcome.
func TestTheLogSaysThatTheRedisPortIsOff(t *testing.T) {
	log, stop := start(t, valid(t).with("RESP_ADDR", ""))
	defer stop()
	if !strings.Contains(log.String(), `msg="the Redis port is off" to_change="set RESP_ADDR`) {
		t.Errorf("the log has:\n%s", log)
	}
}
