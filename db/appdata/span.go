package appdata

// Span is the keys from Start up to, but not including, End. An empty End means no upper bound, so
// the zero Span has all keys.
type Span struct{ Start, End string }

// WithPrefix returns the span of the keys that begin with a prefix.
func WithPrefix(prefix string) Span {
	end := []byte(prefix)
	for len(end) > 0 && end[len(end)-1] == 0xff {
		end = end[:len(end)-1]
	}
	if len(end) > 0 {
		end[len(end)-1]++
	}
	return Span{Start: prefix, End: string(end)}
}

// Successor returns the lowest key above a key. A read that starts there passes the key itself to
// Storage.Read, so a text column never sees the zero byte.
func Successor(key string) string { return key + "\x00" }

// Contains reports whether a key is in the span.
func (s Span) Contains(key string) bool { return key >= s.Start && !s.endsBefore(key) }

// IsEmpty reports whether the span can contain no key.
func (s Span) IsEmpty() bool { return s.endsBefore(s.Start) }

func (s Span) endsBefore(key string) bool { return s.End != "" && key >= s.End }

// Intersect returns the span of the keys that are in both spans.
func (s Span) Intersect(other Span) Span {
	s.Start = max(s.Start, other.Start)
	if other.End != "" && !s.endsBefore(other.End) {
		s.End = other.End
	}
	return s
}
