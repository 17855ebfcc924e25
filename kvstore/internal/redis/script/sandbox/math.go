package sandbox

import (
	"math"
	"math/rand/v2"
)

const radiansPerDegree = math.Pi / 180

func (m *Machine) installMath() {
	library := m.Install("math", Library{
		"abs":   func(f *Frame) int { return f.Push(Number(math.Abs(f.Number(1)))) },
		"ceil":  unary(math.Ceil, InvalidNumber),
		"floor": unary(math.Floor, InvalidNumber),
		"sqrt":  unary(math.Sqrt, InvalidNumber),
		"exp":   unary(Exp, InvalidNumber),
		"log":   unary(Log, InvalidNumber),
		"log10": unary(Log10, NaN),
		"sin":   unary(math.Sin, InvalidNumber),
		"cos":   unary(math.Cos, InvalidNumber),
		"tan":   unary(math.Tan, InvalidNumber),
		"asin":  unary(math.Asin, NaN),
		"acos":  unary(math.Acos, NaN),
		"atan":  unary(math.Atan, InvalidNumber),
		"sinh":  unary(math.Sinh, InvalidNumber),
		"cosh":  unary(math.Cosh, InvalidNumber),
		"tanh":  unary(math.Tanh, InvalidNumber),
		"deg":   unary(func(x float64) float64 { return x / radiansPerDegree }, InvalidNumber),
		"rad":   unary(func(x float64) float64 { return x * radiansPerDegree }, InvalidNumber),
		"atan2": dyadic(math.Atan2),
		"pow":   func(f *Frame) int { return f.Push(Number(Pow(f.Number(1), f.Number(2)))) },
		"ldexp": func(f *Frame) int { return f.Push(Number(math.Ldexp(f.Number(1), f.Integer(2)))) },
		"frexp": func(f *Frame) int {
			fraction, exponent := math.Frexp(f.Number(1))
			return f.Push(Number(fraction), Number(exponent))
		},
		"fmod":       dyadic(math.Mod),
		"mod":        dyadic(math.Mod),
		"modf":       splitFraction,
		"max":        m.extreme(func(n, best float64) bool { return n > best }),
		"min":        m.extreme(func(n, best float64) bool { return n < best }),
		"random":     m.randomNumber,
		"randomseed": m.seedRandom,
	})
	m.Set(library, String("pi"), Number(math.Pi))
	m.Set(library, String("huge"), Number(math.Inf(1)))
}

// unary returns a function of one number. It passes a NaN on, and returns invalid outside of its domain.
func unary(compute func(float64) float64, invalid float64) Native {
	return func(f *Frame) int {
		x := f.Number(1)
		n := compute(x)
		if math.IsNaN(x) {
			n = x
		} else if math.IsNaN(n) {
			n = invalid
		}
		return f.Push(Number(n))
	}
}

// dyadic is [unary] for two numbers.
func dyadic(compute func(x, y float64) float64) Native {
	return func(f *Frame) int {
		x := f.Number(1)
		y := f.Number(2)
		n := compute(x, y)
		if math.IsNaN(x) || math.IsNaN(y) {
			n = x + y
		} else if math.IsNaN(n) {
			n = InvalidNumber
		}
		return f.Push(Number(n))
	}
}

func splitFraction(f *Frame) int {
	n := f.Number(1)
	whole, fraction := math.Modf(n)
	if math.IsInf(n, 0) {
		fraction = math.Copysign(0, n)
	}
	return f.Push(Number(whole), Number(fraction))
}

// extreme returns max or min.
func (m *Machine) extreme(isBetter func(n, best float64) bool) Native {
	return func(f *Frame) int {
		best := f.Number(1)
		for i := 2; i <= f.Count(); i++ {
			m.Step(1)
			if n := f.Number(i); isBetter(n, best) {
				best = n
			}
		}
		return f.Push(Number(best))
	}
}

// generator makes random numbers. Once a program has chosen a seed, they are those of Redis: the
// sequence of lrand48 in POSIX.
type generator struct {
	unseeded rand.PCG
	isSeeded bool
	rand48   uint64
}

func (g *generator) reset(seed uint64) {
	g.unseeded.Seed(seed, 0)
	g.isSeeded = false
}

// fraction returns a number from 0 to below 1.
func (g *generator) fraction() float64 {
	if !g.isSeeded {
		return float64(g.unseeded.Uint64()>>11) / (1 << 53)
	}
	g.rand48 = (g.rand48*0x5DEECE66D + 0xB) % (1 << 48)
	return float64((g.rand48>>17)%math.MaxInt32) / math.MaxInt32
}

func (m *Machine) seedRandom(f *Frame) int {
	m.random.rand48 = uint64(uint32(Truncate(f.Number(1))))<<16 | 0x330E
	m.random.isSeeded = true
	return 0
}

func (m *Machine) randomNumber(f *Frame) int {
	fraction := m.random.fraction()
	low := 1
	switch f.Count() {
	case 0:
		return f.Push(Number(fraction))
	case 1:
	case 2:
		low = f.Integer(1)
	default:
		return f.Raise("wrong number of arguments")
	}
	high := f.Integer(f.Count())
	if high < low {
		f.BadArgument(f.Count(), "interval is empty")
	}
	return f.Push(Number(low + int(fraction*float64(high-low+1))))
}
