package hostport

import (
	"fmt"
	"strings"
	"testing"
)

func TestNamesAsPeopleTypeThem(t *testing.T) {
	for list, want := range map[string]string{
		"":                                     "",
		" , ;":                                 "",
		"KVnode, kv.Example.com.;\n\tb\u00a0c": "kvnode,kv.example.com,b,c",
		"kvnode:8080 kvnode.:6379 KVNODE":      "kvnode",
		"https://a.example:443/v1/kv?x=1 rediss://b:6379/0 c/": "a.example,b,c",
		"10.0.0.1:80 ::ffff:10.0.0.1":                          "10.0.0.1",
		"FD00:0::1 [fd00::2] [fd00::3]:80 http://[fd00::4]/":   "fd00::1,fd00::2,fd00::3,fd00::4",
		"fe80::1%eth0 *.KV.example:443 my_app_1":               "fe80::1,*.kv.example,my_app_1",
	} {
		if got, err := ParseNames(list); err != nil || got.String() != want {
			t.Errorf("%q: %q, %v; want %q", list, got, err, want)
		}
	}
}

func TestBadNamesAreRefusedWithTheFix(t *testing.T) {
	var many strings.Builder
	for i := range MaxNames + 1 {
		fmt.Fprintf(&many, "host-%d,", i)
	}
	for want, lists := range map[string][]string{
		"like *.example.com":    {"*", "*.com", "kv*.example.com", "a.*.example.com", ".example.com", many.String()},
		"address to listen on":  {"0.0.0.0", "[::]:8080"},
		"list each host name":   {"10.0.0.0/24", "fd00::/64", "a.example/path"},
		"no usable port":        {"a:", "a:0", "a:65536", "DNS:a.example", "a: 80"},
		"xn--":                  {"bücher.example"},
		"leave out the user":    {"redis://ann:secret@a:6379"},
		"is neither a host nam": {"a..b", ":8080", "8080", "10.0.0.256", "010.0.0.1", "$(NAME)", `["a"]`, "a\x00", strings.Repeat("a", 64), strings.Repeat("a.", 1<<10) + "a"},
	} {
		for _, list := range lists {
			_, err := ParseNames("good," + list)
			if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, "secret") || len(text) > 500 {
				t.Errorf("%.50q: %.600v; want %q", list, err, want)
			}
		}
	}
}

func TestNamesMatchLikeThoseOfACertificate(t *testing.T) {
	names := Names{"*.kv.example"}.With("A.example.:80", "[fd00:0::1]:80", "0.0.0.0:80", ":80")
	for host, want := range map[string]bool{
		"a.example": true, "A.EXAMPLE.:8080": true, "[FD00::1]:1": true, "x.kv.example:1": true,
		"kv.example": false, ".kv.example": false, "x.y.kv.example": false, "xa.example": false, "0.0.0.0": false, "": false,
	} {
		if names.Match(host) != want {
			t.Errorf("%q: want %v", host, want)
		}
	}
	if got := names.First(); got != "a.example" {
		t.Errorf("the first name is %q", got)
	}
}
