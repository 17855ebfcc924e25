package setting

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// maxFileBytes limits a file with settings, tokens or certificates.
const maxFileBytes = 1 << 20

// ReadFile returns the content of a small file as [Text].
func ReadFile(name string) (string, error) {
	b, err := readBytes(name)
	return Text(b), err
}

func readBytes(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	b, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if len(b) > maxFileBytes {
		return nil, fmt.Errorf("%s is larger than 1 MiB: check that it is the right file", name)
	}
	return b, err
}

// Decode returns a reader that drops a byte order mark, and converts UTF-16 with such a
// mark to UTF-8.
func Decode(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}

var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// Text converts what an editor has saved, in UTF-8 or UTF-16, to lines that end with \n.
func Text(b []byte) string {
	mark := "" // UTF-16 without a mark shows in the zeros of its first characters
	switch {
	case len(b) < 4:
	case b[1] == 0 && b[3] == 0:
		mark = "\xff\xfe"
	case b[0] == 0 && b[2] == 0:
		mark = "\xfe\xff"
	}
	text, _ := io.ReadAll(Decode(io.MultiReader(strings.NewReader(mark), bytes.NewReader(b)))) // none of these readers fails
	const endOfDOSFile = "\x1a"
	return lineEnds.Replace(strings.TrimSuffix(string(text), endOfDOSFile))
}
