package main

import (
	"testing"

	"github.com/skshohagmiah/clusterkit"
)

func TestHealthcheckAsksWhereTheNodeListens(t *testing.T) {
	for _, tc := range []struct{ http, raft, want string }{
		{":1", "10.0.0.1:2", "10.0.0.1:1"},
		{":1", "[::1]:2", "[::1]:1"},
		{":1", "0.0.0.0:2", "127.0.0.1:1"},
		{"[::]:1", "10.0.0.1:2", "127.0.0.1:1"},
		{"kv:1", ":2", "kv:1"},
	} {
		if got, err := (&config{control: clusterkit.Options{HTTPAddr: tc.http, RaftAddr: tc.raft}}).localHTTPAddr(); err != nil || got != tc.want {
			t.Errorf("%+v: %q, %v", tc, got, err)
		}
	}
}

func TestBadNamesAreRefusedAsSettings(t *testing.T) {
	wantRefusal(t, valid(t).with("HOST_NAMES", "kv, 10.0.0.0/8"), nil, exitUsage, "HOST_NAMES", "10.0.0.0/8")
	wantRefusal(t, valid(t).with("RESP_ADDR", "", "RESP_ADVERTISE_ADDR", "lb"), nil, exitUsage, "RESP_ADVERTISE_ADDR", "set RESP_ADDR")
}
