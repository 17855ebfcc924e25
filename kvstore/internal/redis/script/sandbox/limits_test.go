package sandbox_test

import (
	"errors"
	"runtime"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/script/sandbox"
)

// Expressions nest on the stack of the goroutine, in each of the calls that nest there.
func TestStackIsCharged(t *testing.T) {
	const limit = 8 << 20
	for _, form := range [][2]string{
		{"1 + (", ")"}, {"not ", ""}, {"type(", ")"}, {"{", "}"}, {"{x = ", "}"}, {"'' .. (", " or '')"}, {"math[", "]"}, {"select(2, pcall(function() return ", " end))"},
	} {
		m := newMachine()
		var peak uint64
		m.Install("test", sandbox.Library{"measure": func(*sandbox.Frame) int {
			peak = max(peak, stackInUse())
			return 0
		}})
		nested := strings.Repeat(form[0], 100) + "f()" + strings.Repeat(form[1], 100)
		before := stackInUse()
		_, err := run(t, m, sandbox.Limits{Steps: 1e6, Memory: limit}, "local function f() test.measure() local v = "+nested+" end f()")
		if peak > before+limit*3/2 { // frames are larger with the race detector
			t.Errorf("%s: the stack has grown by %d bytes, and the error is %v", form[0], peak-before, err)
		}
	}
}

func stackInUse() uint64 {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return stats.StackInuse
}

func TestSizeCoversProgram(t *testing.T) {
	for _, part := range []string{"a=1 ", "a.b.c=a ", "f(a,b) ", "a=a+1 ", "a=a..a ", "a={1,2,x=3} ", "if a then end ", "for i=1,2 do end ", "a:b() ", "do local x,y end "} {
		source := "local a " + strings.Repeat(part, 3000)
		before := heap()
		p, err := sandbox.Compile("test", source)
		if err != nil {
			t.Fatal(err)
		}
		if grown := heap() - before; grown > p.Size {
			t.Errorf("%s: the heap has grown by %d bytes, and the size is %d", part, grown, p.Size)
		}
		runtime.KeepAlive(p)
	}
}

func TestEmptyLoopsCountSteps(t *testing.T) {
	for _, source := range []string{`repeat until false`, `for i = 1, 1e99 do end`, `for i = 1, 1, 0 do end`, `for _ in math.abs, 1 do end`} {
		if _, err := run(t, newMachine(), sandbox.Limits{Steps: 20_000, Memory: 1 << 20}, source); !errors.Is(err, sandbox.ErrTime) {
			t.Errorf("%s: %v", source, err)
		}
	}
}
