package hostport

import (
	"strings"
	"testing"
)

func TestParseAcceptsAddressesAndURLs(t *testing.T) {
	for _, tc := range []struct {
		list, want string
		tls        bool
	}{
		{"a:1", "a:1", false},
		{"a:1/", "a:1", false},
		{"http:1", "http:1", false},
		{"http://a:1/, HTTP://B:2 ,c:3", "a:1,B:2,c:3", false},
		{"http://[::1]:1/,[::1]:2", "[::1]:1,[::1]:2", false},
		{"HTTPS://a:1", "a:1", true},
		{"a:1,https://b:2/,c:3", "a:1,b:2,c:3", true},
	} {
		got, err := ParseEndpoints(strings.Split(tc.list, ","))
		if err != nil || strings.Join(got.Addrs, ",") != tc.want || got.RequireTLS != tc.tls {
			t.Errorf("%s: got %+v and %v", tc.list, got, err)
		}
	}
}

func TestParseNamesTheMistakeButNoSecret(t *testing.T) {
	for list, want := range map[string]string{
		"":                          "host:port",
		"a:1,":                      "host:port",
		"://a:1":                    "host:port",
		"https://a":                 "with a port",
		"http://:1":                 "host:port",
		"http://a:65536":            "host:port",
		"http://::1:8080":           "[::1]",
		"http://https://a:1":        "host:port",
		"https:/a:1":                "host:port",
		"http://a:1,https://b:2":    "same scheme",
		"http://a:1/v1/kv/secret":   "path",
		"http://a:1?token=secret":   "query",
		"a:1/secret?next=http://b":  "path",
		"http://a:1/#secret":        "fragment",
		"https://ann:secret@a:1":    "credentials",
		"https://ann:secret,/x@a:1": "credentials",
		"redis://a:1/0":             "HTTP address",
		"REDISS://a:1":              "HTTP address",
		"unix:///node.sock":         "unsupported scheme",
	} {
		_, err := ParseEndpoints(strings.Split(list, ","))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, want %q", list, err, want)
		}
	}
}
