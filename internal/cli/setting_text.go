package cli

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"
)

// maxFileBytes limits a file with settings, tokens or certificates.
const maxFileBytes = 1 << 20

// ReadSettings returns the text of a small file, with lines that end with \n.
func ReadSettings(name string) (string, error) {
	b, err := readBytes(name)
	if err != nil {
		return "", err
	}
	return decodeLines(name, b)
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

var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// endOfDOSFile is Ctrl-Z, with which DOS programs end a file.
const endOfDOSFile = "\x1a"

func decodeLines(name string, content []byte) (string, error) {
	text, err := DecodeText(content)
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	if bytes.Contains(text, []byte{0}) {
		return "", fmt.Errorf("%s contains zero bytes: save the file as UTF-8", name)
	}
	return lineEnds.Replace(strings.TrimSuffix(string(text), endOfDOSFile)), nil
}

// NewManifestReader is [NewTextReader] for a backup's manifest.
func NewManifestReader(r io.Reader) io.Reader { return NewTextReader(r, nil) }

// LenientText is [DecodeText] for a backup's users, whose checksum reveals invalid text.
func LenientText(b []byte) string {
	text, _ := DecodeText(b)
	return lineEnds.Replace(string(text))
}
