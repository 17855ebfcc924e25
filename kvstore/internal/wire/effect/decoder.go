package effect

import "sync"

// Decoder decodes one entry after the other into the same memory. Every replica decodes each entry several
// times, and most need no allocation this way. It is not safe for concurrent use.
type Decoder struct {
	effects [1024]Effect
	// used is the most effects that it has held.
	used int
}

var decoders = sync.Pool{New: func() any { return new(Decoder) }}

// NewDecoder returns a decoder, which the caller closes.
func NewDecoder() *Decoder {
	d, _ := decoders.Get().(*Decoder)
	return d
}

// Decode is like the function [Decode]. The list of effects is valid until the next call of a method.
func (d *Decoder) Decode(b []byte) (Entry, error) {
	entry, err := decodeInto(d.effects[:], b)
	d.used = max(d.used, min(len(entry.Effects), len(d.effects)))
	return entry, err
}

// Close lets another caller use the memory. It keeps no entry alive.
func (d *Decoder) Close() {
	clear(d.effects[:d.used])
	d.used = 0
	decoders.Put(d)
}
