package script

import (
	"fmt"
	"math"
	"math/bits"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/script/sandbox"
)

// word returns the lower 32 bits of an argument. The sum rounds it, and moves those bits to the end
// of the mantissa. Beyond 2^51, other bits end up there, as in Redis.
func word(f *sandbox.Frame, i int) uint32 {
	return uint32(math.Float64bits(f.Number(i) + (1<<52 + 1<<51)))
}

// bitLibrary returns the library bit.
func bitLibrary() sandbox.Library {
	single := func(compute func(uint32) uint32) sandbox.Native {
		return func(f *sandbox.Frame) int { return f.Push(sandbox.Number(int32(compute(word(f, 1))))) }
	}
	shift := func(compute func(uint32, int) uint32) sandbox.Native {
		return func(f *sandbox.Frame) int {
			return f.Push(sandbox.Number(int32(compute(word(f, 1), int(word(f, 2)&31)))))
		}
	}
	fold := func(compute func(a, b uint32) uint32) sandbox.Native {
		return func(f *sandbox.Frame) int {
			result := word(f, 1)
			for i := f.Count(); i > 1; i-- {
				f.Machine().Step(1)
				result = compute(result, word(f, i))
			}
			return f.Push(sandbox.Number(int32(result)))
		}
	}
	return sandbox.Library{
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
		"tohex":   hexadecimal,
	}
}

func hexadecimal(f *sandbox.Frame) int {
	value := word(f, 1)
	digits := int64(8)
	if f.Get(2) != nil {
		digits = int64(int32(word(f, 2)))
	}
	format := "%08x"
	if digits < 0 {
		digits = -digits
		format = "%08X"
	}
	return f.Push(f.Machine().String(fmt.Appendf(nil, format, value)[8-min(digits, 8):]))
}
