package command

import (
	"bytes"
	"encoding/binary"
	"encoding/json"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// LoadArgument returns the argument of [writePart] for a part:
//
//	argument = the part in JSON, without its elements | newline | number of elements | element ...
//	element  = number of words | word ...
//
// The elements are not in the JSON, because base64 would make them a third larger. A node with little
// memory could then not restore the largest element that it accepts from a client.
func LoadArgument(part api.LoadPart) []byte {
	elements := part.Elements
	part.Elements = nil
	b, _ := api.Marshal(part) // plain data can always be encoded
	b = append(b, '\n')
	b = binary.AppendUvarint(b, uint64(len(elements)))
	for _, words := range elements {
		b = binary.AppendUvarint(b, uint64(len(words)))
		for _, word := range words {
			b = message.AppendBytes(b, word)
		}
	}
	return b
}

// decodeArgument is the inverse of [LoadArgument]. The elements point into the argument.
func decodeArgument(argument []byte) (part api.LoadPart, err error) {
	text, elements, _ := bytes.Cut(argument, []byte("\n"))
	if err := json.Unmarshal(text, &part); err != nil {
		return part, err
	}
	d := message.NewDecoder(elements)
	part.Elements = make([][][]byte, d.Count())
	for i := range part.Elements {
		words := make([][]byte, d.Count())
		for k := range words {
			words[k] = d.Bytes()
		}
		part.Elements[i] = words
	}
	return part, d.End()
}
