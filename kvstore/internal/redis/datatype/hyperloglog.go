package datatype

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"math/bits"
	"slices"
)

// A HyperLogLog estimates the number of different elements. This one has the format, the hash
// and the estimator of Redis, so both get the same count from a string, whichever has written it.
//
//	string = "HYLL" | encoding | 3 unused bytes | cached count | registers
//
// The cached count has 8 bytes, the lowest first. Its highest bit marks it as outdated.

const (
	// The lowest indexBits of an element's hash choose its register. The other rankBits decide its
	// rank: see [Sketch].
	indexBits = 14
	rankBits  = 64 - indexBits
	registers = 1 << indexBits

	magic       = "HYLL"
	encodingAt  = 4
	cacheAt     = 8
	headerBytes = 16
	outdated    = 1 << 63
)

// The encodings.
const (
	dense = iota
	sparse
)

var (
	// errOtherString is returned for a string without the header of a sketch.
	errOtherString = errors.New("the string is no HyperLogLog")
	// errCorruptSketch is returned for a string whose registers are invalid.
	errCorruptSketch = errors.New("the HyperLogLog is damaged")
)

// Sketch is a decoded HyperLogLog. It estimates how many different elements were added, without
// keeping them. Each element's hash chooses one of 16,384 registers, and the rest of the hash gives
// it a rank: one more than the number of zero bits at its end. High ranks are rare, so the highest
// one that a register has seen shows about how many elements it has had. The zero value is empty.
type Sketch struct {
	// ranks has the highest rank that each register has seen, or 0 if it has seen no element.
	ranks [registers]uint8
	// dense is set once a string in the dense encoding was merged in. Like Redis, Encode then never
	// goes back to the sparse one.
	dense bool
}

// cachedCount returns the count that Redis has cached in the header of a HyperLogLog string, if it is up
// to date. This store never caches one, but an imported string may have it.
func cachedCount(data []byte) (count int64, ok bool) {
	if !hasHeader(data) {
		return 0, false
	}
	cache := binary.LittleEndian.Uint64(data[cacheAt:])
	return int64(cache), cache&outdated == 0
}

func hasHeader(data []byte) bool {
	if len(data) < headerBytes || !bytes.HasPrefix(data, []byte(magic)) {
		return false
	}
	return data[encodingAt] == sparse || data[encodingAt] == dense && len(data) == headerBytes+denseBytes
}

// Merge decodes a HyperLogLog string, and adds it to the sketch. The sketch then counts the union
// of both.
func (s *Sketch) Merge(data []byte) error {
	switch {
	case !hasHeader(data):
		return errOtherString
	case data[encodingAt] == sparse:
		return s.mergeSparse(data[headerBytes:])
	default:
		s.mergeDense(data[headerBytes:])
		return nil
	}
}

// Encode returns the string of the sketch, which has no cached count.
func (s *Sketch) Encode() []byte {
	header := make([]byte, headerBytes)
	copy(header, magic)
	binary.LittleEndian.PutUint64(header[cacheAt:], outdated)
	if !s.dense && slices.Max(s.ranks[:]) <= maxSparseRank {
		if data := s.appendSparse(header); len(data) <= maxSparseBytes {
			data[encodingAt] = sparse
			return data
		}
	}
	return s.appendDense(header)
}

// Add adds an element, and reports whether the sketch has changed.
func (s *Sketch) Add(element []byte) bool {
	hash := murmur(element)
	register := &s.ranks[hash%registers]
	rank := uint8(1 + min(bits.TrailingZeros64(hash>>indexBits), rankBits))
	if rank <= *register {
		return false
	}
	*register = rank
	return true
}

// murmur returns MurmurHash64A with the seed of Redis.
func murmur(data []byte) uint64 {
	const (
		seed       = 0xadc83b19
		multiplier = 0xc6a4a7935bd1e995
		shift      = 47
	)
	hash := seed ^ uint64(len(data))*multiplier
	for ; len(data) >= 8; data = data[8:] {
		word := binary.LittleEndian.Uint64(data) * multiplier
		word ^= word >> shift
		hash ^= word * multiplier
		hash *= multiplier
	}
	if len(data) > 0 {
		var tail [8]byte
		copy(tail[:], data)
		hash ^= binary.LittleEndian.Uint64(tail[:])
		hash *= multiplier
	}
	hash ^= hash >> shift
	hash *= multiplier
	return hash ^ hash>>shift
}

// Count estimates the number of different elements, by the method of Otmar Ertl, "New cardinality
// estimation algorithms for HyperLogLog sketches" (2017). The conversions to float64 in [sigma] and
// [tau] keep the compiler from fusing a product with a sum, which would round differently from
// Redis.
func (s *Sketch) Count() int64 {
	var histogram [1 << registerBits]float64
	for _, rank := range s.ranks {
		histogram[rank]++
	}
	z := registers * tau(1-histogram[rankBits+1]/registers)
	for rank := rankBits; rank > 0; rank-- {
		z = (z + histogram[rank]) / 2
	}
	z += registers * sigma(histogram[0]/registers)
	const alpha = 1 / (2 * math.Ln2)
	estimate := math.Round(alpha * registers * registers / z)
	if estimate >= math.MaxInt64 { // only a forged string has such registers
		return math.MaxInt64
	}
	return int64(estimate)
}

// sigma corrects the estimate for the share of the registers that are empty.
func sigma(share float64) float64 {
	if share == 1 {
		return math.Inf(1)
	}
	sum := share
	for weight := 1.0; ; weight *= 2 {
		share *= share
		next := sum + float64(share*weight)
		if next == sum {
			return sum
		}
		sum = next
	}
}

// tau corrects the estimate for the share of the registers that are not full.
func tau(share float64) float64 {
	if share == 0 || share == 1 {
		return 0
	}
	sum := 1 - share
	for weight := 0.5; ; weight /= 2 {
		share = math.Sqrt(share)
		next := sum - float64((1-share)*(1-share)*weight)
		if next == sum {
			return sum / 3
		}
		sum = next
	}
}
