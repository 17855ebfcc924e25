package cli

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/unicode"
)

// readers returns a file in large pieces, and byte by byte.
func readers(file string) []io.Reader {
	return []io.Reader{strings.NewReader(file), iotest.OneByteReader(strings.NewReader(file))}
}

func TestValidTextIsDecoded(t *testing.T) {
	long := strings.Repeat("Ł\ufffd€\n", 3000)
	for _, tc := range []struct {
		file string
		enc  encoding.Encoding
		want string
	}{
		{"", nil, ""},
		{long, nil, long},
		{long, unicode.UTF8, long},
		{"\ufeff" + long, charmap.Windows1250, long},
		{"\xff\xfe\x41\x01", nil, "Ł"},
		{"\xfe\xff\x01\x41", nil, "Ł"},
		{"\xa3\xf3d\x9f", charmap.Windows1250, "Łódź"},
	} {
		for _, file := range readers(tc.file) {
			if got, err := io.ReadAll(NewTextReader(file, tc.enc)); err != nil || string(got) != tc.want {
				t.Errorf("%.20q: %.20q, %v; want %.20q", tc.file, got, err, tc.want)
			}
		}
	}
}

func TestInvalidTextIsRejectedWithItsLine(t *testing.T) {
	for _, tc := range []struct {
		file string
		enc  encoding.Encoding
		line int
	}{
		{"a\r\nb\rc\n\xa3\xf3d\x9f\n", nil, 4},
		{strings.Repeat("Ł\r\n", 5000) + "\xa3\nb\n", nil, 5001},
		{"a\n\xc5", nil, 2},
		{"\ufeffa\n\xa3\n", nil, 2},
		{"a\n\xa3\n", unicode.UTF8, 2},
		{"\xff\xfe\n\x00\x00\xd8x\x00\n\x00", nil, 2},
		{"\xff\xfe\n\x00x", nil, 2},
		{strings.Repeat("\xa3\n", 5000) + "\x81\nb\n", charmap.Windows1250, 5001},
		{"a\n\x82\n", japanese.ShiftJIS, 2},
	} {
		for _, file := range readers(tc.file) {
			if _, err := io.ReadAll(NewTextReader(file, tc.enc)); !errors.Is(err, InvalidTextError{Line: tc.line}) {
				t.Errorf("%.20q: %v, want an error in line %d", tc.file, err, tc.line)
			}
		}
	}
}
