package api

import (
	"fmt"
	"strconv"
)

// ReplyKind is the type of a [Reply].
type ReplyKind int

// The kinds of replies.
const (
	// ReplyNil is an absent value.
	ReplyNil ReplyKind = iota
	// ReplyString is a value, or a word such as OK.
	ReplyString
	// ReplyNumber is an integer or a finite floating-point number. The infinities are the strings
	// "inf" and "-inf".
	ReplyNumber
	// ReplyBoolean is true or false, which only a script returns.
	ReplyBoolean
	// ReplyList has Items.
	ReplyList
	// ReplyMap has keys and values in turn in Items.
	ReplyMap
	// ReplyError is an error that a script has returned inside a list.
	ReplyError
)

// Reply is what a Redis command returns. It has the shape of version 3 of the Redis protocol.
//
// In JSON it is null, a string, a number, a boolean, an array or an object. An object whose only field
// has one of these names stands for something else:
//   - "$base64": a string that is not text
//   - "$pairs": a map that cannot be an object, as an array of arrays with a key and a value
//   - "$error": a [ReplyError]
type Reply struct {
	Kind ReplyKind
	// Text has the bytes of a string, the digits of a number, "true" or "false", or the message of an error.
	Text  string
	Items []Reply
}

// IsNil reports whether the reply is an absent value.
func (r Reply) IsNil() bool { return r.Kind == ReplyNil }

// Int returns an integer, or a string that contains one.
func (r Reply) Int() (int64, error) {
	n, err := strconv.ParseInt(r.Text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("the reply %.64q is not a 64-bit integer", r)
	}
	return n, nil
}

// Float returns a number, or a string that contains one. That includes the infinities.
func (r Reply) Float() (float64, error) {
	f, err := strconv.ParseFloat(r.Text, 64)
	if err != nil {
		return 0, fmt.Errorf("the reply %.64q is not a number", r)
	}
	return f, nil
}

// Strings returns the Text of each item.
func (r Reply) Strings() []string {
	texts := make([]string, len(r.Items))
	for i, item := range r.Items {
		texts[i] = item.Text
	}
	return texts
}

// Map returns the Text of the keys and values of a map, or of a list that has them in turn.
func (r Reply) Map() map[string]string {
	m := make(map[string]string, len(r.Items)/2)
	for i := 0; i+1 < len(r.Items); i += 2 {
		m[r.Items[i].Text] = r.Items[i+1].Text
	}
	return m
}

// String returns Text, or the JSON of a reply that has none.
func (r Reply) String() string {
	if r.Kind == ReplyNil || r.Kind == ReplyList || r.Kind == ReplyMap {
		return string(r.appendJSON(nil))
	}
	return r.Text
}
