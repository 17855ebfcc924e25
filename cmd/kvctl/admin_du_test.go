package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestDuSumsThePrefixesThatTheUserMayRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const joinToken = "a-token-for-the-du-test"
		c := kvtest.New(t, secure(singleNode(4), joinToken))
		owner := operatorOf(t, c, "JOIN_TOKEN="+joinToken)
		ann := operatorOf(t, c, "KVCTL_TOKEN="+owner.createUser("ann", "--role", "read-only", "--prefix", "ann/"))
		owner.says("du -o json", `{"prefixes":[],"other":{"keys":0,"bytes":0},"total":{"keys":0,"bytes":0}}`)

		push := []string{"run", "RPUSH", "queue:jobs", strings.Repeat("j", 500_000)} // a few samples would miss it
		tinyKeys := []string{"run", "MSET"}
		for i := range 300 {
			push = append(push, "job")
			tinyKeys = append(tinyKeys, fmt.Sprintf("t%03d:x", i), "v", fmt.Sprintf("img%03d", i), "v")
		}
		owner.run(push...)
		owner.run(tinyKeys...)
		owner.run("set", "ann/photos/1", strings.Repeat("x", 2<<20))
		owner.run("set", "ann/name", "Ann")
		owner.run("set", "ann/\n\xff/x", strings.Repeat("x", 5000), "--db", "3")

		want := regexp.MustCompile(`^604 keys with about 2\.5 MiB

SIZE +SHARE +KEYS +DB +PREFIX
2\.0 MiB +80% +2 +0 +ann/
4\d\d\.\d KiB +19% +1 +0 +queue:
4\.9 KiB +0% +1 +3 +ann/
2\.1 KiB +0% +300 +0 +img \(no separator\)
2\.1 KiB +0% +300 +- +\(all other keys\)
$`)
		if got := owner.run("du", "--limit", "4"); !want.MatchString(got) {
			t.Errorf("the owner sees:\n%s", got)
		}
		owner.says("du --depth 2 --db 3", `"ann/\n\xff/"`)
		owner.says("du img --separator 9 --limit 1 -o json", `"total":{"keys":300,"bytes":2100}`)
		ann.says("du ann/ -o json", `{"prefix":"ann/photos/","db":0,"depth":1,"keys":1,"bytes":2097164}`, `"total":{"keys":2,`)
		ann.refused("select keys that you can read with PREFIX", "du")
		owner.refused("--depth is 0", "du", "--depth", "0")
		owner.refused("--separator", "du", "--separator", "")
	})
}
