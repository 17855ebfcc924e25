package main

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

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
		"frobnicate":                    "use one of: ",
		"incr k -5":                     `put "--" before`,
	} {
		if got := kvctlRun(t, "", strings.Fields(typed)...); got.code != exitUsage || !strings.Contains(got.stderr, want) {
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

func TestDurationsHaveDays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := operatorOf(t, kvtest.New(t, singleNode(1)))
		for command, want := range map[string]time.Duration{
			"set k v --ttl 7d --timeout 1d": 7 * 24 * time.Hour,
			"set k v --ttl 1d12h":           36 * time.Hour,
			"expire k 0.5d":                 12 * time.Hour,
		} {
			o.run("set", "k", "v")
			o.says(command)
			value, err := o.cluster.Client().Get(t.Context(), "k")
			must(t, "get", err)
			if value.TTL.Round(time.Minute) != want {
				t.Errorf("after kvctl %s, the key expires in %v", command, value.TTL)
			}
		}
		o.refused("7d", "set", "k", "v", "--ttl", "999999999d")
		o.says("locate k", "partition-0", "node-1", "primary")
	})
}

func TestCompletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const token = "the-token-of-the-cluster"
		c := kvtest.New(t, secure(threeNodes(2), token))
		o := operatorOf(t, c, "JOIN_TOKEN="+token)
		check := func(typed, want string) {
			t.Helper()
			began := time.Now()
			got := o.try(t.Context(), "", strings.Split("__complete "+typed, " ")...)
			if offered := strings.Join(strings.Fields(got.stdout), " "); offered != want || strings.Contains(got.stderr, "kvctl") {
				t.Errorf("kvctl %s<tab>: %+v, want %q", typed, got, want)
			}
			if took := time.Since(began); took > time.Second {
				t.Errorf("kvctl %s<tab> took %v", typed, took)
			}
		}
		const nodes = "node-1 node-2 node-3 :4"
		for typed, want := range map[string]string{
			"node drain ":                         nodes,
			"node weight node-2":                  "node-2 :4",
			"node weight node-2 ":                 ":4",
			"partition move ":                     "partition-0 partition-1 :4",
			"partition verify ":                   "partition-0 partition-1 :4",
			"partition move partition-0 --to ":    nodes,
			"partition rebalance --drain node-1,": "node-1,node-2 node-1,node-3 :4",
			"status -o ":                          "table json :4",
			"node ls --output j":                  "json :4",
			"get k -o ":                           "raw json :4",
			"export --format ":                    "jsonl csv :4",
			"cluster wait --for ":                 "healthy balanced :4",
			"get ":                                ":4",
			"import ":                             ":0",
		} {
			check(typed, want)
		}
		c.PowerOff("node-1")
		check("node remove ", nodes)
		c.PowerOff("node-2", "node-3")
		check("node remove ", ":4")
	})
}
