package workload

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/cli"
)

// Size is a distribution of value sizes, in bytes. It is a [pflag.Value]. The
// text 256 is a fixed size, and 96-4096 is any size in this range.
// 256:9,64000:1 is nine values of 256 bytes for each value of 64000 bytes.
type Size struct{ parts []sizes }

// sizes is a range of sizes, with its weight among all ranges.
type sizes struct {
	min, max int
	weight   float64
}

// Fixed returns the same size for all values.
func Fixed(bytes int) Size { return Size{[]sizes{{bytes, bytes, 1}}} }

// Between returns sizes that are spread evenly between min and max.
func Between(min, max int) Size { return Size{[]sizes{{min, max, 1}}} }

// ParseSize parses the text that String returns.
func ParseSize(s string) (Size, error) {
	var size Size
	for part := range strings.SplitSeq(s, ",") {
		span, weight, weighted := strings.Cut(part, ":")
		low, high, spread := strings.Cut(span, "-")
		if !spread {
			high = low
		}
		if !weighted {
			weight = "1"
		}
		p := sizes{}
		var errs [3]error
		p.min, errs[0] = cli.ParseSize[int](low)
		p.max, errs[1] = cli.ParseSize[int](high)
		p.weight, errs[2] = strconv.ParseFloat(weight, 64)
		if err := cmp.Or(errs[0], errs[1]); err != nil {
			return Size{}, fmt.Errorf("size %q is not like 256, 96-4KiB or 256:9,64000:1: %w", s, err)
		}
		if errs[2] != nil || p.min > p.max || !(p.weight > 0 && p.weight <= maxRate) {
			return Size{}, fmt.Errorf("size %q: use bytes like 256, 96-4096 or 256:9,64000:1", s)
		}
		size.parts = append(size.parts, p)
	}
	return size, nil
}

// Set implements [pflag.Value].
func (s *Size) Set(text string) error {
	parsed, err := ParseSize(text)
	if err == nil {
		*s = parsed
	}
	return err
}

// Type implements [pflag.Value].
func (s *Size) Type() string { return "size" }

func (s Size) String() string {
	var all []string
	for _, p := range s.parts {
		text := strconv.Itoa(p.min)
		if p.max != p.min {
			text += "-" + strconv.Itoa(p.max)
		}
		if len(s.parts) > 1 {
			text += ":" + strconv.FormatFloat(p.weight, 'g', -1, 64)
		}
		all = append(all, text)
	}
	return strings.Join(all, ",")
}

// choose returns a random size for one value.
func (s Size) choose(random *rand.Rand) int {
	p := s.parts[0]
	if len(s.parts) > 1 {
		sum := 0.0
		for _, p := range s.parts {
			sum += p.weight
		}
		u := random.Float64() * sum
		for _, p = range s.parts {
			if u -= p.weight; u < 0 {
				break
			}
		}
	}
	return p.min + random.IntN(p.max-p.min+1)
}
