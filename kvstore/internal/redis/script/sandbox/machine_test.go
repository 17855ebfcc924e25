package sandbox_test

import (
	"errors"
	"math"
	"runtime"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/script"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/script/sandbox"
)

// newMachine returns a machine with all libraries, because the limits must hold for all.
func newMachine() *sandbox.Machine {
	m := sandbox.New()
	script.InstallExtensions(m)
	return m
}

func run(t *testing.T, m *sandbox.Machine, limits sandbox.Limits, source string) (result sandbox.Value, err error) {
	t.Helper()
	p, err := sandbox.Compile("test", source)
	if err != nil {
		t.Fatal(err)
	}
	limits.Deadline = time.Now().Add(time.Hour)
	err = m.Run(limits, 1, func() { result = m.Call(p) })
	return result, err
}

func heap() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

// Each program keeps what it allocates. The heap of Go shows whether the charges cover that.
func TestMemoryIsLimited(t *testing.T) {
	const limit = 1 << 20
	for _, body := range []string{
		`s = s .. s`,
		`keep[i] = s .. i`,
		`keep[i] = s:rep(2^40)`,
		`keep[i] = s:upper()`,
		`keep[i] = s:sub(2, 3)`,
		`s = s:gsub(".", s)`,
		`s = ("%s%s"):format(s, s)`,
		`s = ("%q"):format(s .. '"')`,
		`s = table.concat({s, s})`,
		`s = cjson.encode({s, s})`,
		`s = cmsgpack.pack(s, s)`,
		`s = struct.pack("ss", s, s)`,
		`keep[i] = cjson.decode('[[1],{"a":{"b":1}},[]]')`,
		`keep[i] = cmsgpack.unpack("\145\145\145\129\1\1")`,
		`keep[i] = i + 0.5`,
		`keep[-i] = i + 0.5`,
		`keep["k" .. i] = true`,
		`keep[i * 1000] = 1`,
		`rawset(keep, 6e7 - i, 1)`,
		`table.insert(keep, i * 1000, 1)`,
		`keep[i * 1000] = 1 keep[i * 1000] = nil`,
		`keep[i] = {[64] = 1}`,
		`table.insert(keep, s)`,
		`keep[i] = {[6e7] = 1}`,
		`keep[i], s = {}, s`,
		`local t = {} t[1], t.x, t[0.5] = 1, 1, 1 keep[i] = t`,
		`local t = {1} t.x = 1 keep[i] = t`,
		`keep[i] = {unpack({}, 1, 2000)}`,
		`keep[i] = (function(...) return arg or 1 end)(s:byte(1, 50))`,
		`local last = keep[1] keep[1] = function() return last end`,
		`local last = keep[1] local function f() return last, f end keep[1] = f`,
		`keep[i] = s:gmatch(".")`,
		`keep[i] = loadstring("return function() end")`,
		`keep[i] = select(2, pcall(error, s))`,
		`keep[i] = select(2, pcall(function() return (nil)[s] end))`,
		`pcall(function() s = s .. s end)`,
		`xpcall(function() s = s .. s end, function() end)`,
	} {
		m := newMachine()
		var kept sandbox.Value
		m.Install("test", sandbox.Library{"keep": func(f *sandbox.Frame) int {
			kept = f.Get(1)
			return 0
		}})
		before := heap()
		_, err := run(t, m, sandbox.Limits{Steps: 1e7, Memory: limit},
			`local keep, s = {}, ("x"):rep(2000) test.keep(function() return keep, s end) for i = 1, 1e9 do `+body+` end`)
		if grown := heap() - before; !errors.Is(err, sandbox.ErrMemory) || grown > limit*3/2 {
			t.Errorf("%s: the heap has grown by %d bytes, and the error is %v", body, grown, err)
		}
		runtime.KeepAlive(kept)
		runtime.KeepAlive(m)
	}
}

func TestAppendingTakesLinearMemory(t *testing.T) {
	v, err := run(t, newMachine(), sandbox.Limits{Steps: 1e6, Memory: 1 << 20}, `local s = "" for i = 1, 5000 do s = s .. "0123456789" end return #s`)
	if v != sandbox.Number(50_000) {
		t.Errorf("got %v, %v", v, err)
	}
}

func TestStepsAreLimited(t *testing.T) {
	m := newMachine()
	for _, source := range []string{
		`while true do end`,
		`local function f() return f() end f()`,
		`while true do pcall(function() while true do end end) end`,
		`xpcall(error, function() while true do end end)`,
		`("a"):rep(50):find(("a*"):rep(50) .. "b")`,
		`("a"):rep(50):gsub(("a-"):rep(50) .. "b", "")`,
		`("("):rep(1e5):match("%b()")`,
		`local t = {} for i = 1, 16 do t = {t, t, t, t, t, t, t, t} end cmsgpack.pack(t)`,
		`local t = {} for i = 1, 100 do t = {t, t} end cjson.encode(t)`,
		`table.insert({}, -1e15, 1)`,
		`table.sort({1, 2, 3}, function() while true do end end)`,
	} {
		if _, err := run(t, m, sandbox.Limits{Steps: 20_000, Memory: 1 << 20}, source); !errors.Is(err, sandbox.ErrTime) {
			t.Errorf("%s: %v", source, err)
		}
	}
	p, _ := sandbox.Compile("test", `while true do end`)
	if err := m.Run(sandbox.Limits{Steps: math.MaxInt, Memory: 1 << 20, Deadline: time.Now()}, 1, func() { m.Call(p) }); !errors.Is(err, sandbox.ErrTime) {
		t.Errorf("after the deadline: %v", err)
	}
}

func TestProgramsLeaveNothingBehind(t *testing.T) {
	m, limits := newMachine(), sandbox.Limits{Steps: 1e6, Memory: 64 << 20}
	for _, source := range []string{
		`x = 1`, `_G.x = 1`, `_G[1] = 1`, `rawset(_G, "x", 1)`, `type = nil`, `function string.len() end`, `string.len, x = nil`,
		`getmetatable("").__index = nil`, `getmetatable(_G).__index = nil`, `setmetatable(string, {})`, `setmetatable("", {})`,
		`setmetatable({}, {__newindex = string}).len = 1`, `table.insert(_G, 1)`, `loadstring("x = 1")()`, `cjson.null.x = 1`,
		`local function f() return 1 + f() end f()`,
		`local function f() assert(pcall(f)) end f()`,
		`local function f() return (("x"):gsub(".", f)) end f()`,
		`local t = setmetatable({}, {__index = function(t, k) return t[k] + 1 end}) return t.x`,
		`local function f(...) return f(1, unpack({}, 1, 7000), ...), 1 end f(unpack({}, 1, 7000))`,
		`cjson.decode(("["):rep(1e4))`, `cmsgpack.unpack(("\145"):rep(1e4))`, `("a"):rep(1e3):find(("a?"):rep(1e3))`,
	} {
		if _, err := run(t, m, limits, source); !errors.As(err, new(*sandbox.Failure)) {
			t.Errorf("%s: %v", source, err)
		}
		if v, err := run(t, m, limits, `return rawget(_G, "x") or #_G .. type(1) .. select(2, pcall(string.len, "ab")) .. ("a"):len()`); v != sandbox.String("0number21") {
			t.Errorf("after %s: %v, %v", source, v, err)
		}
	}
}

func TestErrorAfterTailCallsTakesNoMemory(t *testing.T) {
	const loop = `local function f(n) if n > 0 then return f(1) end end `
	for _, source := range []string{loop + `f(1)`, loop + `pcall(f, 1)`} {
		m := newMachine()
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := run(t, m, sandbox.Limits{Steps: 200_000, Memory: 1 << 20}, source)
		runtime.ReadMemStats(&after)
		if taken := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, sandbox.ErrTime) || taken > 1<<20 {
			t.Errorf("%s: %d bytes were allocated, and the error is %v", source, taken, err)
		}
	}
}
