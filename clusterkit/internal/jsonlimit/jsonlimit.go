// Package jsonlimit bounds the memory that JSON from the network takes when it is decoded.
// A limit on bytes is not enough: the three bytes "{}," become a whole struct.
package jsonlimit

import (
	"encoding/json"
	"fmt"
	"io"
)

// MaxElements limits the elements of all lists and objects in one text. It leaves room for
// the longest valid list, that of all 16,384 partitions.
const MaxElements = 20_000

// ErrTooMany is returned when a text exceeds [MaxElements].
var ErrTooMany = fmt.Errorf("its lists and objects have more than %d elements", MaxElements)

// Check returns [ErrTooMany] or nil. It does not allocate, and leaves syntax to the decoder.
func Check(data []byte) error {
	elements, quoted := 0, false
	for i := 0; i < len(data); i++ {
		switch c := data[i]; {
		case c == '"':
			quoted = !quoted
		case quoted && c == '\\':
			i++
		case !quoted && (c == ',' || c == '[' || c == '{'):
			if elements++; elements > MaxElements {
				return ErrTooMany
			}
		}
	}
	return nil
}

// Decode reads at most maxBytes, checks them and decodes them.
func Decode(r io.Reader, maxBytes int64, into any) error {
	data, err := io.ReadAll(io.LimitReader(r, maxBytes))
	if err != nil {
		return err
	}
	if err := Check(data); err != nil {
		return err
	}
	return json.Unmarshal(data, into)
}
