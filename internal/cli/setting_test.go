package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const refused = "(refused)"

func TestCommentsAndQuotes(t *testing.T) {
	for _, tc := range []struct{ text, inFile, inEnv string }{
		{" # paste the token here", "", refused},
		{"#paste the token here", "", refused},
		{"\u00a0# pasted", "", refused},
		{"; paste it here", "", refused},
		{"old,# the next token goes here", "old", refused},
		{"a\t#b", "a", refused},
		{`a#b$c\n=`, `a#b$c\n=`, `a#b$c\n=`},
		{`"a # b" # the "c"`, "a # b", refused},
		{`'a' # it's b`, "a", refused},
		{`"" # none`, "", refused},
		{`"old", "new"`, "old,new", refused},
		{`'/a" # b'`, `/a" # b`, refused},
		{`'a\\b'`, `a\\b`, refused},
		{"Ann's node\r", "Ann's node", refused},
		{"\u200ba", "a", refused},
		{"/C# projects", "/C# projects", "/C# projects"},
		{"Server #1", "Server", "Server #1"},
		{"#secret", "", "#secret"},
		{`"a`, refused, `"a`},
		{`a"`, refused, `a"`},
		{`"a" b`, refused, `"a" b`},
	} {
		r := FromLine(tc.text)
		if r.Err != nil {
			r.Value = refused
		}
		if r.Value != tc.inFile {
			t.Errorf("%q in a file is %q, want %q", tc.text, r.Value, tc.inFile)
		}
		if got := fromEnv(map[string]string{"A": tc.text}); got != tc.inEnv {
			t.Errorf("%q in the environment is %q, want %q", tc.text, got, tc.inEnv)
		}
	}
	if got := fromEnv(map[string]string{"A": "b# c", "INVOCATION_ID": "1"}); got != refused {
		t.Errorf("under systemd, the value is %q", got)
	}
}

func fromEnv(env map[string]string) string {
	r := FromEnv(func(name string) string { return env[name] }, "A")
	if r.Err != nil {
		return refused
	}
	return r.Value
}

func TestTokenFiles(t *testing.T) {
	name := filepath.Join(t.TempDir(), "token")
	for content, want := range map[string]string{
		"# the token\n\nab # new\n":     "ab",
		"\ufeff# the token\r\n'ab'\r\n": "ab",
		"# für alle\rab\r":              "ab",
		"# f\xfcr alle\rab\r":           "",
		"\xff\xfe#\x00\n\x00a\x00b\x00": "ab",
		"\x00a\x00b":                    "",
		"old, # until Monday\nnew\n":    "old,\nnew",
		"long\n//base64==\n":            "long\n//base64==",
		"#\x01binary\r\xff":             "#\x01binary\r\xff",
		"# paste the token here\n":      "",
		`"ab`:                           "",
		strings.Repeat("a", 1+(1<<20)):  "",
	} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		r, err := FromTokenFile(name)
		if r.Value != want || (err != nil || r.Err != nil) != (want == "") {
			t.Errorf("%.40q: %.40q, %v, %v, want %q", content, r.Value, r.Err, err, want)
		}
	}
}
