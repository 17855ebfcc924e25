package sandbox

import (
	"fmt"
	"math"
	"math/bits"

	lua "github.com/yuin/gopher-lua"
)

// arithmetic returns the metamethods that convert strings to numbers. gopher-lua would read "010"
// as octal.
func arithmetic() Library {
	methods := Library{}
	for name, f := range map[string]func(a, b float64) float64{
		"__add": func(a, b float64) float64 { return a + b },
		"__sub": func(a, b float64) float64 { return a - b },
		"__mul": func(a, b float64) float64 { return a * b },
		"__div": func(a, b float64) float64 { return a / b },
		"__mod": func(a, b float64) float64 { return a - math.Floor(a/b)*b },
		"__pow": math.Pow,
	} {
		methods[name] = func(l *lua.LState) int { return push(l, lua.LNumber(f(operand(l, 1), operand(l, 2)))) }
	}
	methods["__unm"] = func(l *lua.LState) int { return push(l, lua.LNumber(-operand(l, 1))) }
	return methods
}

func operand(l *lua.LState, i int) float64 {
	n, ok := toNumber(l.Get(i))
	if !ok {
		Raise(l, "attempt to perform arithmetic on a %s value", l.Get(i).Type())
	}
	return n
}

var borrowedMath = borrowed(lua.OpenMath, "abs", "acos", "asin", "atan", "atan2", "ceil", "cos", "cosh", "deg", "exp", "floor", "fmod",
	"frexp", "ldexp", "log", "max", "min", "modf", "pow", "rad", "sin", "sinh", "sqrt", "tan", "tanh")

func (m *Machine) installMath() {
	functions := Library{"random": m.randomNumber, "randomseed": func(l *lua.LState) int {
		m.random.Seed(uint64(integer(l, 1)), 0)
		return 0
	}}
	for name, f := range borrowedMath {
		functions[name] = func(l *lua.LState) int {
			for i := range l.GetTop() {
				if m.Step(1); l.Get(i+1).Type() != lua.LTNumber {
					l.Replace(i+1, lua.LNumber(number(l, i+1)))
				}
			}
			return f(l)
		}
	}
	functions["log10"] = func(l *lua.LState) int { return push(l, lua.LNumber(log10(number(l, 1)))) }
	functions["mod"] = functions["fmod"]
	library := m.Install("math", functions)
	library.RawSetString("pi", lua.LNumber(math.Pi))
	library.RawSetString("huge", lua.LNumber(math.Inf(1)))
}

// log10 is exact for powers of ten, which that of Go is not.
func log10(n float64) float64 {
	if exponent := math.Round(math.Log10(n)); n > 0 && !math.IsInf(n, 0) && math.Pow10(int(exponent)) == n {
		return exponent
	}
	return math.Log10(n)
}

func (m *Machine) randomNumber(l *lua.LState) int {
	fraction, low := float64(m.random.Uint64()>>11)/(1<<53), 1
	switch l.GetTop() {
	case 0:
		return push(l, lua.LNumber(fraction))
	case 1:
	case 2:
		low = integer(l, 1)
	default:
		return Raise(l, "wrong number of arguments")
	}
	high := integer(l, l.GetTop())
	if high < low {
		l.ArgError(l.GetTop(), "interval is empty")
	}
	return push(l, lua.LNumber(low+int(fraction*float64(high-low+1))))
}

// word returns the lower 32 bits of an argument.
func word(l *lua.LState, i int) uint32 {
	return uint32(Truncate(math.Mod(math.RoundToEven(number(l, i)), 1<<32)))
}

// bits returns the library bit.
func (m *Machine) bits() Library {
	unary := func(f func(uint32) uint32) lua.LGFunction {
		return func(l *lua.LState) int { return push(l, lua.LNumber(int32(f(word(l, 1))))) }
	}
	shift := func(f func(uint32, int) uint32) lua.LGFunction {
		return func(l *lua.LState) int { return push(l, lua.LNumber(int32(f(word(l, 1), int(word(l, 2)&31))))) }
	}
	fold := func(f func(a, b uint32) uint32) lua.LGFunction {
		return func(l *lua.LState) int {
			result := word(l, 1)
			for i := 2; i <= l.GetTop(); i++ {
				m.Step(1)
				result = f(result, word(l, i))
			}
			return push(l, lua.LNumber(int32(result)))
		}
	}
	return Library{
		"tobit":   unary(func(a uint32) uint32 { return a }),
		"bnot":    unary(func(a uint32) uint32 { return ^a }),
		"bswap":   unary(bits.ReverseBytes32),
		"band":    fold(func(a, b uint32) uint32 { return a & b }),
		"bor":     fold(func(a, b uint32) uint32 { return a | b }),
		"bxor":    fold(func(a, b uint32) uint32 { return a ^ b }),
		"lshift":  shift(func(a uint32, n int) uint32 { return a << n }),
		"rshift":  shift(func(a uint32, n int) uint32 { return a >> n }),
		"arshift": shift(func(a uint32, n int) uint32 { return uint32(int32(a) >> n) }),
		"rol":     shift(bits.RotateLeft32),
		"ror":     shift(func(a uint32, n int) uint32 { return bits.RotateLeft32(a, -n) }),
		"tohex": func(l *lua.LState) int {
			digits, format := optional(l, 2, 8), "%08x"
			if digits < 0 {
				digits, format = -digits, "%08X"
			}
			return push(l, m.String(fmt.Appendf(nil, format, word(l, 1))[8-min(digits, 8):]))
		},
	}
}
