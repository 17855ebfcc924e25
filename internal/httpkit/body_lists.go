package httpkit

import "fmt"

// maxDepth is far more than the nesting of any request.
const maxDepth = 64

// CheckLists returns an error if an array or an object in a JSON text has more than limit
// elements. Call it before decoding, because an element of three bytes can take hundreds in
// memory. It leaves syntax errors to the decoder.
func CheckLists(text []byte, limit int) error {
	type list struct {
		field    []byte
		elements int
	}
	open := make([]list, 0, maxDepth)
	field := []byte("body") // the last string, which is the name of a list that follows
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			end := endOfString(text, i+1)
			field, i = text[i+1:end], end
		case c == '[' || c == '{':
			if len(open) == maxDepth {
				return fmt.Errorf("body: it is nested more than %d levels deep", maxDepth)
			}
			open = append(open, list{field, 1})
		case len(open) == 0:
		case c == ']' || c == '}':
			open = open[:len(open)-1]
		case c == ',':
			l := &open[len(open)-1]
			if l.elements++; l.elements > limit {
				name := fmt.Sprintf("%.64q", l.field)
				return fmt.Errorf("%s: there are more than %d elements, use 1 to %d", name[1:len(name)-1], limit, limit)
			}
		}
	}
	return nil
}

// CountElements returns about how many elements all arrays and objects in a JSON text have together.
func CountElements(text []byte) (count int) {
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			i = endOfString(text, i+1)
		case '[', '{', ',':
			count++
		}
	}
	return count
}

// endOfString returns the index of the quote that ends the string around text[i], or the
// length of the text.
func endOfString(text []byte, i int) int {
	for ; i < len(text) && text[i] != '"'; i++ {
		if text[i] == '\\' {
			i++
		}
	}
	return min(i, len(text))
}
