package command

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestARefusalNamesItsCommandAndKey(t *testing.T) {
	const digest = "11f6ad8ec52a2984abaafd7c3b516503785c2072" // of the script x
	tooLarge := api.Errorf(api.CodeTooLarge, "the limit")
	for _, tc := range []struct {
		commands string
		err      error
		want     string
	}{
		{"set k v", tooLarge, "SET  k 2 the limit"},
		{"op.set k v 0", tooLarge, "SET  k 2 the limit"},
		{"GET a;db.select 5;HSET b f v;SET c long-value", tooLarge.With("command", "2"), "HSET  b 5 the limit"},
		{"GET a;SET c long-value;GET b", tooLarge, "SET  c 2 the limit"},
		{"EVAL x 2 k", ScriptError("ERR the script is slow"), "EVAL " + digest + " k 2 the script is slow"},
		{"EVALSHA " + strings.ToUpper(digest) + " 0 arg", tooLarge, "EVALSHA " + digest + "  2 the limit"},
		{"EVALSHA \x1b", tooLarge, "EVALSHA   2 the limit"},
		{"ZUNION 500 a b", tooLarge, "ZUNION  a 2 the limit"},
		{"XREAD COUNT 1 STREAMS s 0", tooLarge, "XREAD  s 2 the limit"},
		{"BITOP AND", tooLarge, "BITOP   2 the limit"},
		{"PUBLISH channel", errors.New("LIMIT of the port"), "PUBLISH  channel 2 of the port"},
		{"AUTH token", tooLarge, "AUTH   2 the limit"},
		{"\x1b k", tooLarge, "unknown   2 the limit"},
		{"", tooLarge, "unknown   2 the limit"},
		{"SET k v", ErrSyntax, ""},
		{"SET k v", api.ErrUnavailable, ""},
		{"EVAL x 0", ScriptError("ERR user_script:1: failed"), ""},
	} {
		var commands []args
		for text := range strings.SplitSeq(tc.commands, ";") {
			commands = append(commands, bytes.Fields([]byte(text)))
		}
		got := ""
		if r, ok := RefusalOf(2, commands, tc.err); ok {
			got = fmt.Sprintf("%s %s %s %d %s", r.Command, r.Script, r.Key, r.Database, r.Limit)
		}
		if got != tc.want {
			t.Errorf("%q: got %q, want %q", tc.commands, got, tc.want)
		}
	}
}
