package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// fillWithHotKeys writes a large collection of each type, and enough small keys that a batch of them
// nearly always meets a conflict. It returns a command for each key that creates it again.
func fillWithHotKeys(t *testing.T, c *client.Client) (creators [][]string) {
	runCommands(t, c,
		withElements("RPUSH app/list", severalParts, "#"),
		withElements("SADD app/set", severalParts, "#"),
		withElements("HSET app/hash", severalParts, "# #"),
		withElements("ZADD app/zset", severalParts, "# #"),
		[]string{"XADD", "app/stream", "*", "text", strings.Repeat("x", 200_000)},
	)
	lines := []string{"RPUSH app/list a", "SADD app/set a", "HSET app/hash a b", "ZADD app/zset 1 a", "XADD app/stream * a b"}
	for i := range 16 {
		lines = append(lines, fmt.Sprintf("INCR app/counter-%d", i), fmt.Sprintf("RPUSH app/queue-%d a", i))
	}
	for _, line := range lines {
		creators = append(creators, strings.Fields(line))
	}
	runCommands(t, c, creators...)
	return creators
}

// createAndDelete keeps creating and deleting the keys at random, until the context ends.
func createAndDelete(ctx context.Context, c *client.Client, creators [][]string) {
	random := rand.New(rand.NewPCG(1, 1))
	for ctx.Err() == nil {
		var commands [][]string
		for _, command := range creators {
			if random.IntN(2) == 0 {
				command = []string{"DEL", command[1]}
			}
			commands = append(commands, command)
		}
		_, _ = c.Commands(ctx, commands...) // it fails when the context ends
	}
}

func TestRestoreAndImportFinishWhileKeysComeAndGo(t *testing.T) {
	for _, command := range []string{"restore --prefix app/", "restore --continue --allow-partial", "import", "import --overwrite"} {
		runInBubble(t, command, func(t *testing.T) {
			cluster := kvtest.New(t, singleNode(1))
			c, o := cluster.Client(), operatorOf(t, cluster)
			creators := fillWithHotKeys(t, c)
			runCommands(t, c, []string{"SET", "app/quiet-string", "a"}, []string{"SADD", "app/quiet-set", "a"})
			source := filepath.Join(t.TempDir(), "keys.jsonl")
			if strings.HasPrefix(command, "restore") {
				o.run("backup", source)
			} else {
				o.run("export", source)
			}

			delayClients(cluster)
			var application sync.WaitGroup
			defer application.Wait()
			ctx, stop := context.WithTimeout(t.Context(), 20*time.Second)
			defer stop()
			application.Go(func() { createAndDelete(ctx, c, creators) })
			for range 2 {
				o.run("del", "--prefix", "app/quiet")
				got := o.try(ctx, "", append(strings.Fields(command), source)...)
				reportsConflicts := command == "import" && strings.Contains(got.stderr, "use --overwrite")
				if got.code != session.ExitOK && !reportsConflicts {
					t.Fatalf("%+v", got)
				}
				o.says("count --prefix app/quiet", "2")
			}
		})
	}
}
