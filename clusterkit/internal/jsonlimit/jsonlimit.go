// Package jsonlimit bounds the memory that JSON from the network takes when it is decoded.
// A limit on bytes is not enough: the three bytes "{}," become a whole struct.
package jsonlimit

import (
	"encoding/json"
	"io"

	"github.com/skshohagmiah/clusterkit/internal/base/body"
)

// MaxElements limits the elements of a list or an object. It leaves room for the longest
// valid list, that of all 16,384 partitions.
const MaxElements = 20_000

// Check returns an error if a text exceeds [MaxElements]. It leaves syntax to the decoder.
func Check(data []byte) error { return body.CheckLists(data, MaxElements) }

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
