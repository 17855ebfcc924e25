package sandbox

import "fmt"

// maxUpvalues is what gopher-lua can count. Its compiler takes quadratic time for those of each
// function, and checks no limit.
const maxUpvalues = 255

// scope has the names in a function. It ignores blocks, so it may count too many upvalues.
type scope struct {
	outer              *scope
	declared, upvalues map[string]bool
}

func newScope(outer *scope) *scope { return &scope{outer, map[string]bool{}, map[string]bool{}} }

func (s *scope) declare(names ...string) {
	for _, name := range names {
		s.declared[name] = true
	}
}

// use counts a name as an upvalue of the functions within the outermost one that declares it.
func (s *scope) use(name string, line int) (visible bool) {
	if s.upvalues[name] {
		return true
	}
	if s.outer == nil || !s.outer.use(name, line) {
		return s.declared[name]
	}
	if s.upvalues[name] = true; len(s.upvalues) > maxUpvalues {
		panic(fmt.Sprintf("%d: function has more than %d upvalues", line, maxUpvalues))
	}
	return true
}
