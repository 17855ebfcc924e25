// Package valuetype names the types of the values in the store.
package valuetype

// Type says how the data of a key are read. Its numbers are stored, in three bits.
type Type uint8

// The types. The data of a String are its value. Those of the others are the head of a collection,
// which package collection reads.
const (
	String Type = iota
	Hash
	List
	Set
	SortedSet
	Stream
)

var names = [...]string{"string", "hash", "list", "set", "zset", "stream"}

// Valid reports whether this program knows the type.
func (t Type) Valid() bool { return int(t) < len(names) }

// IsCollection reports whether a value of this type has elements.
func (t Type) IsCollection() bool { return t != String }

// String returns the name that Redis uses.
func (t Type) String() string {
	if !t.Valid() {
		return "unknown"
	}
	return names[t]
}

// Parse is the inverse of [Type.String].
func Parse(name string) (Type, bool) {
	for t, known := range names {
		if name == known {
			return Type(t), true
		}
	}
	return String, false
}
