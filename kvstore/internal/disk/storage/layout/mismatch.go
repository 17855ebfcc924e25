package layout

import "bytes"

// FailsChecksum reports whether a value is damaged, as far as that shows without the value log.
func (g Generation) FailsChecksum(key []byte, b Stored) bool {
	if !b.Intact() {
		return true
	}
	v := b.WithoutData()
	v.Data = b[ValueHeader:]
	return b.Format() == FormatSmall && ValueCRC(g.Partition, key, v) != b.CRC()
}

// FlipChangesHashBy reports whether flipping one bit in the header of b adds the difference to
// the hash of the item.
func FlipChangesHashBy(key []byte, b Stored, difference uint64) bool {
	if len(b) < ValueHeader {
		return false
	}
	var h Hasher
	var counted uint64 // the census adds nothing for what is no value
	if b.Intact() {
		counted = h.Hash(b, key)
	}
	header := bytes.Clone(b[:ValueHeader])
	for bit := range 8 * ValueHeader {
		header[bit/8] ^= 1 << (bit % 8)
		if h.Hash(header, key)-counted == difference {
			return true
		}
		header[bit/8] = b[bit/8]
	}
	return false
}
