package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestLocksShowsEachUserOnlyWhatItMaySee(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const joinToken = "a-token-for-the-locks-test"
		c := kvtest.New(t, secure(singleNode(2), joinToken))
		owner := operatorOf(t, c, "JOIN_TOKEN="+joinToken)
		annToken := owner.createUser("ann", "--role", "read-write", "--prefix", "app/")
		ann := operatorOf(t, c, "KVCTL_TOKEN="+annToken)
		bob := operatorOf(t, c, "KVCTL_TOKEN="+owner.createUser("bob", "--role", "read-only"))
		owner.says("locks", "No locks are held.")

		job := c.ClientWith(client.Config{Token: annToken, Name: "nightly report"})
		const locks = 120 // more than one page
		var token string
		for i := range locks {
			held, err := job.TryLock(t.Context(), fmt.Sprintf("app/%03d\n\xff", i), time.Hour)
			must(t, "lock", err)
			defer func() { _ = held.Unlock(t.Context()) }()
			token = fmt.Sprint(held.Token)
		}
		owner.run("run", "HSET", "lock/app/hash", "a", "b")
		owner.run("set", "lock/app/large", strings.Repeat("1", 2<<20))
		<-time.After(time.Minute)

		row := regexp.MustCompile(fmt.Sprintf(`(?m)^"app/\d+\\n\\xff" +1m\ds +5\dm\d+s +0 +"nightly report" +\S*:%d +ann +\S*:\d+$`, os.Getpid()))
		for _, out := range []string{owner.run("locks"), ann.run("locks", "app/")} {
			if len(row.FindAllString(out, -1)) != locks || strings.Count(out, "\n") != 1+locks {
				t.Errorf("the locks are:\n%s", out)
			}
		}
		bob.says("locks app/007", "(another user)")
		if out := bob.run("locks", "-o", "json"); strings.Contains(out, "nightly") || strings.Contains(out, "ann") || strings.Contains(out, token) {
			t.Errorf("another user sees %s", out)
		}
		owner.says("locks --limit 100 -o json", `"truncated":true`)
		ann.refused(`may only use keys that begin with ["app/"]`, "locks")
		owner.refused("--limit is 0", "locks", "--limit", "0")
	})
}
