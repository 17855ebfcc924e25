package durablefs

import (
	"bytes"
	"testing"
)

func TestEndOfDataSkipsOnlyZeros(t *testing.T) {
	const size = 3*scanStep + 100
	for last, want := range map[int]int64{-1: 0, 0: scanStep, scanStep - 1: scanStep, scanStep: 2 * scanStep, size - 1: size} {
		file := make([]byte, size)
		if last >= 0 {
			file[last] = 1
		}
		if got, err := EndOfData(bytes.NewReader(file), size); got != want || err != nil {
			t.Errorf("with the last byte at %d: %d, %v, want %d", last, got, err, want)
		}
	}
}
