package script

import (
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// newLargePrimary returns a primary whose scripts run in large requests, and never out of time. No slot for
// other scripts is free.
func newLargePrimary(large limits.Request) *primary {
	p := newPrimary()
	p.large = &large
	p.engine.largeTime = time.Minute
	p.engine.short.idle, p.engine.suspect.idle, p.engine.long.idle = nil, nil, nil
	return p
}

// refusal returns why a script has failed, or nil.
func (p *primary) refusal(source string) error {
	o, err := p.eval(source)
	if err == nil && o.Rejected != nil {
		return o.Rejected
	}
	return err
}

func TestALargeRequestLiftsTheLimitsOfAScript(t *testing.T) {
	need.FullSpeed(t)
	small, large := newPatientPrimary(), newLargePrimary(limits.Large)
	for name, source := range map[string]string{
		"garbage": `local job = cjson.encode({id = 1, data = ("x"):rep(1000)}) for i = 1, 60000 do job = cjson.encode(cjson.decode(job)) end`,
		"string":  `return #(("x"):rep(2^24) .. "y")`,
		"call":    `redis.call("set", KEYS[1], ("x"):rep(2^24))`,
		"bytes":   `return ("x"):rep(5e6)`,
		"items":   `local t = {} for i = 1, 1e6 do t[i] = i end return t`,
		"work":    `for i = 1, 50000 do redis.call("incr", KEYS[1]) end`,
		"pcall":   `pcall(redis.pcall, "echo", ("x"):rep(4e6))`,
	} {
		if err := small.refusal(source); !command.Outgrown(err) || !strings.HasPrefix(command.Wording(err), command.Limit) {
			t.Errorf("%s, in a small request: %v", name, err)
		}
		if err := large.refusal(source); err != nil {
			t.Errorf("%s, in a large request: %v", name, err)
		}
	}
}

// Each script keeps its memory in another place, and none of them is a plain variable.
func TestMemoryThatIsInUseEndsALargeScript(t *testing.T) {
	need.FullSpeed(t)
	p := newLargePrimary(limits.ForData(8 << 20))
	for _, source := range []string{
		`local t = {} for i = 1, 200 do t[i] = ("x"):rep(1e6):sub(1, 1) end`,
		`local t = {} for i = 1, 200 do t[i] = ("x"):rep(1e6):gmatch("x") end`,
		`local function f(n) return n > 0 and {x = ("x"):rep(1e6), y = f(n - 1)} end f(200)`,
		`local t for i = 1, 2e6 do t = {t} end`,
		`local f for i = 1, 2e6 do local g = f f = function() return g end end`,
		`for i = 1, 200 do redis.call("set", KEYS[1], ("x"):rep(1e6)) end`,
		`local s, t = ("x"):rep(1e6), {} for i = 1, 200 do t[i] = s end return t`,
	} {
		if err := p.refusal(source); !command.Outgrown(err) {
			t.Errorf("%s: %v", source, err)
		}
	}
}

func TestOnlyWorkEarnsAScriptMoreTime(t *testing.T) {
	small, large := newPrimary(), newLargePrimary(limits.Large)
	small.engine.long.time = 20 * time.Millisecond
	large.engine.largeTime = 20 * time.Millisecond
	for _, source := range []string{`while true do end`, `while redis.call("get", KEYS[1]) do end`, `while true do redis.call("time") end`} {
		// A call earns the time that it takes. So on a busy machine, even the first may earn a repetition.
		if err := small.refusal(source); err != errTime && err != errTimeAtWork { //nolint:errorlint // errors.Is would only compare the codes
			t.Errorf("%s, in a small request: %v", source, err)
		}
		if err := large.refusal(source); err != errLargeTime { //nolint:errorlint // as above
			t.Errorf("%s, in a large request: %v", source, err)
		}
	}

	small.engine.long.time = 200 * time.Millisecond
	if err := small.refusal(`redis.call("echo", ("x"):rep(1e6)) while true do end`); !command.Outgrown(err) {
		t.Errorf("a script that has worked is not repeated: %v", err)
	}
}

func TestAnEndlessLoopOfNewCallsEnds(t *testing.T) {
	need.FullSpeed(t)
	if err := newLargePrimary(limits.Large).refusal(`for i = 1, 1e18 do redis.call("echo", i) end`); !command.Outgrown(err) {
		t.Errorf("got %v", err)
	}
}

func TestKEYSRefusesPatternsThatCostTooMuch(t *testing.T) {
	p := newLargePrimary(limits.Large)
	if err := p.refusal(`redis.call("keys", ("x"):rep(2^20))`); err == nil || !strings.Contains(err.Error(), "at most 16384") {
		t.Errorf("a pattern of 1 MiB ends with %v", err)
	}
}
