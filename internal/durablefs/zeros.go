package durablefs

import (
	"bytes"
	"errors"
	"io"
)

// scanStep is the number of bytes that [EndOfData] reads at once. It is a multiple of each sector size.
const scanStep = 128 << 10

// IsZero reports whether all bytes of p are zero.
func IsZero(p []byte) bool {
	return len(p) == 0 || p[0] == 0 && bytes.Equal(p[1:], p[:len(p)-1]) // each byte equals the next
}

// EndOfData returns an offset after which a file of this size has only zeros. It is the size or
// the end of a sector, and at most 128 KiB after the last byte that is not zero.
func EndOfData(f io.ReaderAt, size int64) (int64, error) {
	buf := make([]byte, min(size, scanStep))
	end := size
	for end > 0 {
		start := (end - 1) / scanStep * scanStep
		n, err := f.ReadAt(buf[:end-start], start)
		if err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}
		if !IsZero(buf[:n]) {
			break
		}
		end = start
	}
	return end, nil
}
