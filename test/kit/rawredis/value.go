package rawredis

import "strings"

// Value is a reply. Raw has all its bytes, and Text those of a word, a number or a string.
type Value struct {
	Raw, Text string
	Items     []Value
}

// Plain returns a form that is the same in both versions of the protocol.
func (v Value) Plain() string { return strings.ReplaceAll(v.Raw, "_\r\n", "$-1\r\n") }

// IsError reports whether the reply is an error.
func (v Value) IsError() bool { return v.Raw[0] == '-' }

// IsNil reports whether the reply is nil, in either version of the protocol.
func (v Value) IsNil() bool { return v.Raw == "*-1\r\n" || v.Plain() == "$-1\r\n" }

// Texts returns the Text of each item.
func (v Value) Texts() (texts []string) {
	for _, item := range v.Items {
		texts = append(texts, item.Text)
	}
	return texts
}

// Brief returns replies as text. Of an error, only the code counts.
func Brief(values []Value) string {
	var all []string
	for _, v := range values {
		switch {
		case v.Raw[0] == '-':
			all = append(all, strings.Fields(v.Text)[0])
		case v.Items != nil:
			all = append(all, "["+Brief(v.Items)+"]")
		default:
			all = append(all, v.Text)
		}
	}
	return strings.Join(all, " ")
}
