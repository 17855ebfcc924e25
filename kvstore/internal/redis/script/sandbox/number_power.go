package sandbox

import "math"

// Go's powers and logarithms can be wrong in the last digits: 10^308 is not 1e308 there. The C library
// nearly always returns the nearest number. So do these functions, which compute with twice the precision.

// Programs can see the sign of a NaN, and its other bits, which differ in math.NaN.
var (
	// NaN is that of the C library.
	NaN = math.Float64frombits(0x7FF8 << 48)
	// InvalidNumber is the result of an invalid operation on amd64, such as 0/0.
	InvalidNumber = math.Copysign(NaN, -1)
)

// Mod is the operator %. Lua defines it by this formula, so it is not exact for large numbers.
func Mod(a, b float64) float64 {
	return a - float64(math.Floor(a/b)*b) // the conversion forbids a fused multiplication
}

// Pow is the operator ^.
func Pow(x, y float64) float64 {
	rough := math.Pow(x, y)
	switch {
	case math.IsNaN(x) && math.Abs(math.Mod(y, 2)) == 1:
		return math.Abs(x) // the C library drops the sign only for odd exponents
	case math.IsNaN(rough) && math.IsNaN(x+y):
		return x + y
	case math.IsNaN(rough):
		return InvalidNumber
	case x == 0, !IsFinite(x), !IsFinite(y), math.Abs(y*math.Log2(math.Abs(x))) > 2*maxExponent:
		return rough
	case x == math.Trunc(x) && y == math.Trunc(y) && y >= 0 && math.Abs(rough) < 1<<53:
		return rough // all products were exact
	}
	return math.Copysign(exp(log(math.Abs(x)).times(wide{high: y})), rough)
}

// Exp returns e^x.
func Exp(x float64) float64 {
	if math.IsNaN(x) || math.Abs(x) > maxExponent {
		return math.Exp(x)
	}
	return exp(wide{high: x})
}

// Log returns the natural logarithm.
func Log(x float64) float64 {
	if x <= 0 || !IsFinite(x) {
		return math.Log(x)
	}
	return log(x).high
}

// Log10 returns the decimal logarithm.
func Log10(x float64) float64 {
	if x <= 0 || !IsFinite(x) {
		return math.Log(x)
	}
	return log(x).over(ln10).high
}

// maxExponent is the binary exponent at which numbers overflow.
const maxExponent = 1024

// wide is the sum of two numbers, of which high is the nearest to that sum.
type wide struct{ high, low float64 }

var (
	ln2  = wide{math.Ln2, 2.3190468138462996e-17}
	ln10 = log(10)
	// reciprocals has 1/n at the index n.
	reciprocals = func() (list [36]wide) {
		for n := 1; n < len(list); n++ {
			list[n] = wide{high: 1}.over(wide{high: float64(n)})
		}
		return list
	}()
)

// exactSum returns a+b with its rounding error.
func exactSum(a, b float64) wide {
	sum := a + b
	fromB := sum - a
	return wide{sum, (a - (sum - fromB)) + (b - fromB)}
}

func (a wide) plus(b wide) wide {
	sum := exactSum(a.high, b.high)
	return exactSum(sum.high, sum.low+a.low+b.low)
}

func (a wide) times(b wide) wide {
	product := float64(a.high * b.high)
	lost := math.FMA(a.high, b.high, -product)
	return exactSum(product, lost+a.high*b.low+a.low*b.high)
}

func (a wide) over(b wide) wide {
	quotient := a.high / b.high
	rest := a.plus(b.times(wide{high: -quotient}))
	return exactSum(quotient, rest.high/b.high)
}

// log splits x into m * 2^k with m near 1. With s = (m-1)/(m+1), ln m is 2(s + s³/3 + s⁵/5 + ...).
func log(x float64) wide {
	m, k := math.Frexp(x)
	if m < math.Sqrt2/2 {
		m *= 2
		k--
	}
	s := exactSum(m, -1).over(exactSum(m, 1))
	square := s.times(s)
	var series wide
	for n := len(reciprocals) - 1; n > 0; n -= 2 {
		series = series.times(square).plus(reciprocals[n])
	}
	return series.times(s.plus(s)).plus(ln2.times(wide{high: float64(k)}))
}

// exp splits x into r + k ln 2 with r near 0. Then e^r is 1 + r(1 + r/2(1 + r/3(...))).
func exp(x wide) float64 {
	const terms = 20
	k := math.Round(x.high / math.Ln2)
	r := x.plus(ln2.times(wide{high: -k}))
	series := wide{high: 1}
	for n := terms; n > 0; n-- {
		series = series.times(r.times(reciprocals[n])).plus(wide{high: 1})
	}
	return math.Ldexp(series.high, int(k))
}
