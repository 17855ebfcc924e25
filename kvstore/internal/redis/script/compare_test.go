package script

import (
	"flag"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/script/sandbox"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/kit/realserver"
)

var (
	programCount = flag.Uint64("programs", 500, "number of random programs to compare with Redis")
	firstSeed    = flag.Uint64("seed", 1, "seed of the first random program")
)

func skipUnlessAmd64(t *testing.T) {
	t.Helper()
	if runtime.GOARCH != "amd64" {
		t.Skip("other processors give a NaN another sign")
	}
}

// startRedis starts redis-server, or skips the test.
func startRedis(t *testing.T) *redis.Client {
	t.Helper()
	skipUnlessAmd64(t)
	addr := realserver.StartRedis(t).Addr
	client := redis.NewClient(&redis.Options{Addr: addr, ReadTimeout: time.Minute})
	t.Cleanup(func() { _ = client.Close() })
	if info := client.Info(t.Context(), "server").Val(); !strings.Contains(info, "redis_version:7.") {
		need.Missing(t, "scripts compute like Redis 7")
	}
	return client
}

// newPatientPrimary returns a primary whose scripts do not time out on a busy machine.
func newPatientPrimary() *primary {
	p := newPrimary()
	p.engine.long.time = time.Minute
	return p
}

// result returns the lines of a script's reply, or its error.
func (p *primary) result(source string) []string {
	o, err := p.eval(source)
	if err != nil {
		return []string{err.Error()}
	}
	if o.Rejected != nil {
		return []string{o.Rejected.Error()}
	}
	return linesOf(o.Replies[0])
}

func linesOf(r message.Reply) (lines []string) {
	switch r.Kind {
	case message.Integer:
		return []string{fmt.Sprint(r.Int)}
	case message.Array:
		for _, item := range r.Items {
			lines = append(lines, linesOf(item)...)
		}
		return lines
	default:
		return []string{string(r.Bytes)}
	}
}

// A failure names a seed. To see that program, add -seed N -programs 1 -v.
func TestRandomProgramsLikeRedis(t *testing.T) {
	need.FullSpeed(t)
	const maxFailures = 10
	theirs, ours := startRedis(t), newPatientPrimary()
	var failures, completed, lines uint64
	for seed := *firstSeed; seed < *firstSeed+*programCount && failures < maxFailures; seed++ {
		program := randomProgram(seed)
		if *programCount == 1 {
			t.Log(program)
		}
		want, err := theirs.Eval(t.Context(), prelude+program, nil).StringSlice()
		if err != nil {
			t.Fatalf("seed %d: Redis fails: %v", seed, err)
		}
		got := ours.result(prelude + program)
		if got[0] == errMemory(MaxMemory, sandbox.MaxString).Error() { // Redis has no such limit
			t.Logf("seed %d: %s", seed, got[0])
			continue
		}
		if difference := firstDifference(got, want); difference != "" {
			t.Errorf("seed %d: %s", seed, difference)
			failures++
		}
		lines += uint64(len(want))
		if strings.HasPrefix(want[len(want)-2], "true") {
			completed++
		}
		if seed%1000 == 0 { // Redis 7.0 keeps all scripts
			theirs.ScriptFlush(t.Context())
		}
	}
	t.Logf("%d programs logged %d lines, and %d ran to their end", *programCount, lines, completed)
	if failures == 0 && completed < *programCount/2 {
		t.Error("most programs end early with an error, so they test little")
	}
}

func firstDifference(got, want []string) string {
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			return fmt.Sprintf("line %d of the trace\n got %q\nwant %q", i+1, got[i], want[i])
		}
	}
	if len(got) != len(want) {
		return fmt.Sprintf("the trace has %d lines, want %d", len(got), len(want))
	}
	return ""
}
