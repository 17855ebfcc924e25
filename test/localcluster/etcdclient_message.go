package localcluster

import (
	"iter"

	"google.golang.org/protobuf/encoding/protowire"
)

// message is a message of Protocol Buffers in its wire format. A field that is missing, or
// follows damaged bytes, reads as zero.
type message []byte

// with appends a field that holds bytes or a message.
func (m message) with(field protowire.Number, value []byte) message {
	return protowire.AppendBytes(protowire.AppendTag(m, field, protowire.BytesType), value)
}

func (m message) withNumber(field protowire.Number, value uint64) message {
	return protowire.AppendVarint(protowire.AppendTag(m, field, protowire.VarintType), value)
}

// values returns the encoded value of each occurrence of a field.
func (m message) values(field protowire.Number) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for rest := m; len(rest) > 0; {
			number, _, size := protowire.ConsumeField(rest)
			if size < 0 || number == field && !yield(rest[protowire.SizeTag(field):size]) {
				return
			}
			rest = rest[size:]
		}
	}
}

// all returns the values of a repeated field that holds bytes or messages.
func (m message) all(field protowire.Number) (all []message) {
	for encoded := range m.values(field) {
		value, _ := protowire.ConsumeBytes(encoded)
		all = append(all, value)
	}
	return all
}

func (m message) first(field protowire.Number) message {
	if all := m.all(field); len(all) > 0 {
		return all[0]
	}
	return nil
}

func (m message) number(field protowire.Number) (n uint64) {
	for encoded := range m.values(field) {
		n, _ = protowire.ConsumeVarint(encoded)
	}
	return n
}
