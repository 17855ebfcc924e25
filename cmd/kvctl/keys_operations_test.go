package main

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// recording returns a node that records the last batch, or list of keys, and
// responds with r for each command.
func recording(t *testing.T, r api.Result) (addr string, asked *string) {
	asked = new(string)
	return serve(t, func(w http.ResponseWriter, req *http.Request) {
		var got struct {
			ID       *api.RequestID
			Commands []json.RawMessage
			Keys     []json.RawMessage
			Base64   []json.RawMessage `json:"keys_base64"`
		}
		if err := json.NewDecoder(req.Body).Decode(&got); err != nil {
			t.Errorf("%s %s: %v", req.Method, req.URL, err)
		}
		*asked = ""
		answer := api.BatchAnswer{}
		for _, c := range slices.Concat(got.Commands, got.Keys, got.Base64) {
			*asked += string(c)
			answer.Results = append(answer.Results, r)
		}
		json.NewEncoder(w).Encode(answer)
	}), asked
}

func TestOperations(t *testing.T) {
	addr, asked := recording(t, api.Result{Found: true, Number: 5, Value: []byte("v"), Version: "1.2"})
	for _, tc := range []struct {
		stdin string
		args  []string
		asked string
		want  result
	}{
		{"", []string{"incr", "k"}, `{"op":"increment","delta":1,"key":"k"}`, result{session.ExitOK, "5\n", ""}},
		{"", []string{"incr", "--", "k", "-3"}, `{"op":"increment","delta":-3,"key":"k"}`, result{session.ExitOK, "5\n", ""}},
		{"", []string{"append", "k", "v"}, `{"op":"append","key":"k","value":"v"}`, result{}},
		{"v", []string{"append", "k", "-"}, `{"op":"append","key":"k","value":"v"}`, result{}},
		{"", []string{"expire", "k", "1.5s"}, `{"op":"expire","ttl_ms":1500,"key":"k"}`, result{}},
		{"", []string{"expire", "k", "0"}, `{"op":"expire","key":"k"}`, result{}},
		{"", []string{"set", "k", "v", "--if-absent"}, `{"op":"set","if":"absent","key":"k","value":"v"}`, result{}},
		{"", []string{"set", "k", "v", "--if-present"}, `{"op":"set","if":"present","key":"k","value":"v"}`, result{}},
		{"", []string{"set", "k", "v", "--if-version", "1.2", "--ttl", "1s"}, `{"op":"set","ttl_ms":1000,"if":"version","version":"1.2","key":"k","value":"v"}`, result{}},
		{"", []string{"set", "k", "v", "--ttl", "1s"}, `{"op":"set","ttl_ms":1000,"key":"k","value":"v"}`, result{}},
		{"", []string{"del", "k", "--if-version", "1.2"}, `{"op":"delete","if":"version","version":"1.2","key":"k"}`, result{}},
		{"", []string{"mget", "-o", "json", "a", "b"}, `"a""b"`, result{session.ExitOK, `{"key":"a","found":true,"version":"1.2","value":"v"}` + "\n" +
			`{"key":"b","found":true,"version":"1.2","value":"v"}` + "\n", ""}},
		{`{"commands":[{"op":"get","key":"a"}]}`, []string{"batch"}, `{"op":"get","key":"a"}`,
			result{session.ExitOK, `{"results":[{"found":true,"number":5,"version":"1.2","value":"v"}]}` + "\n", ""}},
	} {
		if got := kvctlRun(t, tc.stdin, append([]string{"--endpoints", addr}, tc.args...)...); got != tc.want || *asked != tc.asked {
			t.Errorf("%q: %+v, want %+v;\nasked %s, want %s", tc.args, got, tc.want, *asked, tc.asked)
		}
	}
}

func TestGetInJSON(t *testing.T) {
	addr := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(kvwire.HeaderVersion, "1.2")
		w.Header().Set(kvwire.HeaderTTL, "1500")
		w.Write([]byte("v"))
	})
	want := result{session.ExitOK, `{"key":"k","found":true,"version":"1.2","ttl_ms":1500,"value":"v"}` + "\n", ""}
	if got := kvctlRun(t, "", "--endpoints", addr, "get", "-o", "json", "k"); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}

// Bytes that are not valid text are in a separate field, and an absent key is
// marked as absent.
func TestEntriesInJSON(t *testing.T) {
	addr, _ := recording(t, api.Result{Found: true, Value: []byte("a\x00b"), Version: "1.2"})
	want := result{session.ExitOK, `{"key_base64":"/w==","found":true,"version":"1.2","value_base64":"YQBi"}` + "\n", ""}
	if got := kvctlRun(t, "", "--endpoints", addr, "mget", "-o", "json", "\xff"); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	absent, _ := recording(t, api.Result{})
	if got := kvctlRun(t, "", "--endpoints", absent, "mget", "-o", "json", "<a>"); got.stdout != `{"key":"<a>","found":false}`+"\n" {
		t.Errorf("absent: %+v", got)
	}
}

func TestScan(t *testing.T) {
	addr := serve(t, func(w http.ResponseWriter, req *http.Request) {
		q := req.URL.Query()
		answer := api.ScanAnswer{Items: []api.ScanItem{{Key: []byte("p/a"), Value: []byte("v"), Version: "1.2", TTL: 1500}, {Key: []byte("p/\n"), Version: "1.3"}}, Cursor: "next"}
		if q.Get(kvwire.QueryCursor) == "next" {
			answer = api.ScanAnswer{Items: []api.ScanItem{{Key: []byte("p/c"), Version: "1.4"}}}
		} else if q.Get(kvwire.QueryPrefix) != "p/" {
			answer = api.ScanAnswer{}
		}
		json.NewEncoder(w).Encode(answer)
	})
	for _, tc := range []struct {
		args []string
		want result
	}{
		{[]string{"scan"}, result{}},
		{[]string{"scan", "p/"}, result{session.ExitOK, "p/a\n\"p/\\n\"\np/c\n", ""}},
		{[]string{"scan", "p/", "--limit", "1"}, result{session.ExitOK, "p/a\n", ""}},
		{[]string{"scan", "p/", "--limit", "1", "-o", "json"}, result{session.ExitOK, `{"key":"p/a","found":true,"version":"1.2","ttl_ms":1500,"value":"v"}` + "\n", ""}},
	} {
		if got := kvctlRun(t, "", append([]string{"--endpoints", addr}, tc.args...)...); got != tc.want {
			t.Errorf("%q: %+v, want %+v", tc.args, got, tc.want)
		}
	}
	gone := answering(t, api.CodeSnapshotGone)
	if got := kvctlRun(t, "", "--endpoints", gone, "scan"); got.code != session.ExitError || !strings.Contains(got.stderr, "--newer") {
		t.Errorf("without its snapshot: %+v", got)
	}
}

func TestMisusedOperations(t *testing.T) {
	absent, _ := recording(t, api.Result{})
	for _, tc := range []struct {
		stdin string
		args  []string
		code  int
		word  string
	}{
		{"", []string{"incr"}, session.ExitUsage, "KEY is missing"},
		{"", []string{"incr", "k", "x"}, session.ExitUsage, "DELTA"},
		{"", []string{"incr", "k", "1", "2"}, session.ExitUsage, "unexpected"},
		{"", []string{"append", "", "v"}, session.ExitUsage, "key is empty"},
		{"", []string{"expire", "k", "soon"}, session.ExitUsage, "TTL"},
		{"", []string{"expire", "k", "1us"}, session.ExitUsage, "TTL"},
		{"", []string{"expire", "k", "1s"}, session.ExitNotFound, `expire "k": key not found`},
		{"", []string{"set", "k", "v", "--ttl", "-1s"}, session.ExitUsage, "--ttl"},
		{"", []string{"set", "k", "v", "--if-absent", "--if-present"}, session.ExitUsage, "if-absent"},
		{"", []string{"get", "k", "-o", "xml"}, session.ExitUsage, "--output"},
		{"", []string{"mget", "-o", "json"}, session.ExitUsage, "KEY is missing"},
		{"", []string{"scan", "a", "b"}, session.ExitUsage, "arg"},
		{"", []string{"scan", "-o", "xml"}, session.ExitUsage, "--output"},
		{"", []string{"scan", "--limit", "-1"}, session.ExitUsage, "--limit"},
		{"", []string{"mget", "-o", "json", "a", ""}, session.ExitUsage, "key is empty"},
		{"nonsense", []string{"batch"}, session.ExitUsage, "JSON"},
		{`{"command":[]}`, []string{"batch"}, session.ExitUsage, "command"},
		{`{"commands":[{"op":"set","key":"k"}]}`, []string{"batch"}, session.ExitUsage, "value is missing"},
		{`{"id":{"client":"me","seq":1},"commands":[]}`, []string{"batch"}, session.ExitUsage, "id: omit it"},
		{"{}", []string{"batch", "x"}, session.ExitUsage, "x"},
	} {
		got := kvctlRun(t, tc.stdin, append([]string{"--endpoints", absent}, tc.args...)...)
		if got.code != tc.code || !strings.Contains(got.stderr, tc.word) || got.stdout != "" {
			t.Errorf("%q: %+v, want exit code %d and %q", tc.args, got, tc.code, tc.word)
		}
	}
	failed := answering(t, api.CodeConditionFailed)
	for _, args := range [][]string{{"set", "k", "v", "--if-absent"}, {"del", "k", "--if-version", "1.2"}} {
		if got := kvctlRun(t, "", append([]string{"--endpoints", failed}, args...)...); got.code != session.ExitNotFound {
			t.Errorf("%q: %+v", args, got)
		}
	}
}
