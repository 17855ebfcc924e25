package datatype

import (
	"slices"
)

// The dense encoding has 6 bits for each register, the lowest first. So three bytes have four registers.
const (
	registerBits = 6
	registerMask = 1<<registerBits - 1
	denseBytes   = registers * registerBits / 8
)

func (s *Sketch) mergeDense(data []byte) {
	s.dense = true
	for quad := range registers / 4 {
		b := data[3*quad:]
		packed := uint32(b[0]) | uint32(b[1])<<8 | uint32(b[2])<<16
		for i := 4 * quad; i < 4*quad+4; i++ {
			s.ranks[i] = max(s.ranks[i], uint8(packed&registerMask))
			packed >>= registerBits
		}
	}
}

func (s *Sketch) appendDense(dst []byte) []byte {
	dst = slices.Grow(dst, denseBytes)
	for quad := range slices.Chunk(s.ranks[:], 4) {
		var packed uint32
		for i, rank := range quad {
			packed |= uint32(rank) << (i * registerBits)
		}
		dst = append(dst, byte(packed), byte(packed>>8), byte(packed>>16))
	}
	return dst
}

// The sparse encoding has runs of neighboring registers with the same rank. The bits l are the
// length of a run minus one, and the bits r its rank minus one:
//
//	00llllll            up to 64 empty registers
//	01llllll llllllll   up to 16,384 empty registers
//	1rrrrrll            up to 4 registers with a rank of up to 32
const (
	longRunFlag = 0x40
	rankFlag    = 0x80

	maxShortRun   = 64
	maxRankRun    = 4
	maxSparseRank = 32
	// maxSparseBytes is the length above which Redis changes to the dense encoding.
	maxSparseBytes = 3000
)

func (s *Sketch) mergeSparse(data []byte) error {
	rest := s.ranks[:]
	for len(data) > 0 {
		code := int(data[0])
		data = data[1:]
		var run, rank int
		switch {
		case code >= rankFlag:
			rank = (code-rankFlag)/maxRankRun + 1
			run = code%maxRankRun + 1
		case code < longRunFlag:
			run = code + 1
		case len(data) == 0:
			return errCorruptSketch
		default:
			run = (code-longRunFlag)<<8 + int(data[0]) + 1
			data = data[1:]
		}
		if run > len(rest) {
			return errCorruptSketch
		}
		for i := 0; rank > 0 && i < run; i++ {
			rest[i] = max(rest[i], uint8(rank))
		}
		rest = rest[run:]
	}
	if len(rest) > 0 {
		return errCorruptSketch
	}
	return nil
}

func (s *Sketch) appendSparse(dst []byte) []byte {
	for rest := s.ranks[:]; len(rest) > 0; {
		rank := rest[0]
		run := 1
		for run < len(rest) && rest[run] == rank && (rank == 0 || run < maxRankRun) {
			run++
		}
		rest = rest[run:]
		switch {
		case rank > 0:
			dst = append(dst, rankFlag+(rank-1)*maxRankRun+byte(run-1))
		case run <= maxShortRun:
			dst = append(dst, byte(run-1))
		default:
			dst = append(dst, longRunFlag+byte((run-1)>>8), byte(run-1))
		}
	}
	return dst
}
