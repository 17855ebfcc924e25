package exchange

import (
	"cmp"
	"fmt"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
)

// readJSON reads objects that follow each other, or are in an array. An object may span lines, as
// jq prints it.
func (r *reader) readJSON() (err error) {
	s := newJSONStream(r.text)
	for err == nil {
		if s.PeekKind() == '[' {
			err = s.enclosed('[', ']', func() error { return r.readObject(s) })
		} else {
			err = r.readObject(s)
		}
	}
	return ignoreEOF(err)
}

func (r *reader) readObject(s jsonStream) error {
	var fields row
	var bad error // unlike a syntax error, it leaves the following rows readable
	var ofPart []namedValue
	line := s.beginRow()
	err := s.object(func(name string) error {
		f, kind := r.fieldNamed(name), s.PeekKind()
		value, err := s.value()
		switch {
		case f == ignored && (name == "found" || name == "version"): // of kvctl scan -o json
		case f == ignored && partFieldsOfJSON[plainName(name)] != ignored:
			ofPart = append(ofPart, namedValue{name: name, value: value})
		case f == ignored:
			r.note("the field %s is not imported", bulk.Quote(name))
		case fields[f] != nil:
			bad = fmt.Errorf("the field %s appears twice: remove one", bulk.Quote(name))
		case f != valueText && kind != '"' && kind != '0' && kind != 'n':
			bad = fmt.Errorf("the field %s is %s: use a string", bulk.Quote(name), bulk.Quote(string(value)))
		default:
			var damaged error
			fields[f], damaged = r.text.decode(value)
			bad = cmp.Or(bad, damaged)
		}
		return err
	})
	bad = cmp.Or(bad, r.takePartFields(&fields, ofPart))
	switch {
	case err != nil:
		return atLine(line, err)
	case bad != nil:
		return r.reject(line, bad)
	default:
		return r.add(line, &fields)
	}
}
