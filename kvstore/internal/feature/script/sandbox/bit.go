package sandbox

import (
	"fmt"
	"math"
	"math/bits"
)

// word returns the lower 32 bits of an argument. The sum rounds it, and moves those bits to the end
// of the mantissa. Beyond 2^51, other bits end up there, as in Redis.
func (f *Frame) word(i int) uint32 {
	return uint32(math.Float64bits(f.number(i) + (1<<52 + 1<<51)))
}

// bits returns the library bit.
func (m *Machine) bits() Library {
	single := func(compute func(uint32) uint32) Native {
		return func(f *Frame) int { return f.Push(Number(int32(compute(f.word(1))))) }
	}
	shift := func(compute func(uint32, int) uint32) Native {
		return func(f *Frame) int { return f.Push(Number(int32(compute(f.word(1), int(f.word(2)&31))))) }
	}
	fold := func(compute func(a, b uint32) uint32) Native {
		return func(f *Frame) int {
			result := f.word(1)
			for i := f.Count(); i > 1; i-- {
				m.Step(1)
				result = compute(result, f.word(i))
			}
			return f.Push(Number(int32(result)))
		}
	}
	return Library{
		"tobit":   single(func(a uint32) uint32 { return a }),
		"bnot":    single(func(a uint32) uint32 { return ^a }),
		"bswap":   single(bits.ReverseBytes32),
		"band":    fold(func(a, b uint32) uint32 { return a & b }),
		"bor":     fold(func(a, b uint32) uint32 { return a | b }),
		"bxor":    fold(func(a, b uint32) uint32 { return a ^ b }),
		"lshift":  shift(func(a uint32, n int) uint32 { return a << n }),
		"rshift":  shift(func(a uint32, n int) uint32 { return a >> n }),
		"arshift": shift(func(a uint32, n int) uint32 { return uint32(int32(a) >> n) }),
		"rol":     shift(bits.RotateLeft32),
		"ror":     shift(func(a uint32, n int) uint32 { return bits.RotateLeft32(a, -n) }),
		"tohex":   m.hexadecimal,
	}
}

func (m *Machine) hexadecimal(f *Frame) int {
	word := f.word(1)
	digits := int64(8)
	if f.Get(2) != nil {
		digits = int64(int32(f.word(2)))
	}
	format := "%08x"
	if digits < 0 {
		digits = -digits
		format = "%08X"
	}
	return f.Push(m.String(fmt.Appendf(nil, format, word)[8-min(digits, 8):]))
}
