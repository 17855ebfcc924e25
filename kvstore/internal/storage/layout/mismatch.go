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

// CorrectedHeaders returns the copies of b in which one byte of the header is changed, so that the
// hash of the item grows by the difference. There can be two, because the hash omits the format.
func CorrectedHeaders(key []byte, b Stored, difference uint64) (all []Stored) {
	if len(b) < ValueHeader {
		return nil
	}
	var h Hasher
	var counted uint64 // the census adds nothing for what is no value
	if b.Intact() {
		counted = h.Hash(b, key)
	}
	corrected := Stored(bytes.Clone(b))
	for i := range ValueHeader {
		for candidate := range 256 {
			corrected[i] = byte(candidate)
			if h.Hash(corrected, key)-counted == difference && corrected.Intact() {
				all = append(all, bytes.Clone(corrected))
			}
		}
		corrected[i] = b[i]
	}
	return all
}
