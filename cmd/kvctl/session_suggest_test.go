package main

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestTyposSuggestTheRightWord(t *testing.T) {
	for typed, want := range map[string]string{
		"stauts":                        `did you mean "kvctl status"?`,
		"Status":                        `did you mean "kvctl status"?`,
		"stauts -o json":                `did you mean "kvctl status"?`,
		"gte k":                         `did you mean "kvctl get"?`,
		"part ls":                       `did you mean "kvctl partition"?`,
		"drain node-1":                  `did you mean "kvctl node drain"?`,
		"node decomission node-1":       `did you mean "kvctl node decommission"?`,
		"node lsit":                     `did you mean "kvctl node ls"?`,
		"cluster wiat --nodes 3":        `did you mean "kvctl cluster wait"?`,
		"help migraton":                 `did you mean "kvctl migration"?`,
		"completion bsah":               `did you mean "kvctl completion bash"?`,
		"backup verfy monday":           `did you mean "kvctl backup verify"?`,
		"set k v --tll 1s":              "did you mean --ttl?",
		"set k v -ttl 1s":               "did you mean --ttl?",
		"status --endpoint=localhost:1": "did you mean --endpoints?",
		"--timout 1s status":            "did you mean --timeout?",
		"partition rebalance --dryrun":  "did you mean --dry-run?",
		"sett k v":                      `did you mean "kvctl set"?`,
		"dle k":                         `did you mean "kvctl del"?`,
		"node decom node-1":             `did you mean "kvctl node decommission"?`,
		"hgetal h":                      `did you mean "kvctl run HGETALL"?`,
		"get --prefix a":                "only these key commands accept it: count, del, du, export, largest, locks, restore, scan, watch",
		"export --start a":              "only these key commands accept it: count, del, scan",
		"scan --pattern a*":             "use --prefix",
		"-n 1 get k":                    "use --db",
		"-p 6379 ping":                  "use --endpoints",
		"--db 1 hsett a b c":            "the command is missing or misspelled",
		"frobnicate":                    "use one of: ",
		"migration throttle --p99 3":    "see kvctl migration throttle --help",
		"incr k -5":                     `put "--" before`,
	} {
		if got := kvctlRun(t, "", strings.Fields(typed)...); got.code != session.ExitUsage || !strings.Contains(got.stderr, want) {
			t.Errorf("kvctl %s: %+v, want %q", typed, got, want)
		}
	}
}

func TestCommandWordIsNoPath(t *testing.T) {
	t.Chdir(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		o := operatorOf(t, kvtest.New(t, singleNode(1)))
		for _, typed := range []string{"backup ls", "backup LIST", "backup help", "backup create monday", "backup verfy", "export ls", "restore list", "import help"} {
			o.refused("./"+strings.Fields(typed)[1], strings.Fields(typed)...)
		}
		if created, _ := os.ReadDir("."); len(created) > 0 {
			t.Errorf("kvctl has created %v", created)
		}
		must(t, "create a directory", os.Mkdir("status", 0o700))
		for _, dir := range []string{"./ls", "list/", "status", "last", "backup"} {
			o.run("backup", dir)
			o.says("backup verify "+dir, "complete")
		}
	})
}

// The hint about "--" is shown only where it helps.
func TestHintAtDashes(t *testing.T) {
	for _, tc := range []struct {
		args []string
		want bool
	}{
		{[]string{"set", "k", "-5"}, true},
		{[]string{"get", "--frob"}, true},
		{[]string{"get", "--timeout", "soon", "k"}, false},
		{[]string{"get", "k", "--timeout"}, false},
		{[]string{"get"}, false},
	} {
		got := kvctlRun(t, "", tc.args...)
		if hinted := strings.Contains(got.stderr, `"--"`); got.code != session.ExitUsage || hinted != tc.want {
			t.Errorf("%q: %+v", tc.args, got)
		}
	}
}
