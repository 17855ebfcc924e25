package exchange

import (
	"errors"
	"fmt"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
)

// readJSON reads objects that follow each other, or are in an array. An object may span lines, as
// jq prints it.
func (r *reader) readJSON() (err error) {
	d := newJSONDecoder(r.text)
	for err == nil {
		if d.PeekKind() == '[' {
			err = d.enclosed('[', ']', func() error { return r.readObject(d) })
		} else {
			err = r.readObject(d)
		}
	}
	return ignoreEOF(err)
}

func (r *reader) readObject(d jsonDecoder) error {
	raw := rawRow{line: d.beginRow()}
	fields := &raw.fields
	var bad error                 // unlike a syntax error, it leaves the following rows readable
	var hasFound, hasVersion bool // kvctl get and scan print these with -o json
	err := d.object(func(name string) error {
		f, kind := r.fieldNamed(name), d.PeekKind()
		value, err := d.value()
		switch {
		case f == ignored && name == "found":
			hasFound = true
		case f == ignored && name == "version":
			hasVersion = true
		case len(raw.extras) == maxCells:
			bad = fmt.Errorf("the object has more than %d fields: put each key into its own object", maxCells)
		case f == ignored && r.extraNamed(name) != ignored:
			meaning := r.extraNamed(name)
			if meaning == anyFlags && kind == '0' && raw.lacksValue() {
				meaning = consulFlags
			}
			raw.extras = append(raw.extras, extra{name: name, field: meaning, value: value})
		case f == ignored:
			r.noteUnknown(name)
		case fields[f] != nil:
			bad = fmt.Errorf("the field %s appears twice: remove one", bulk.Quote(name))
		case f != valueText && kind != '"' && kind != '0' && kind != 'n':
			bad = fmt.Errorf("the field %s is %s: use a string", bulk.Quote(name), bulk.Quote(string(value)))
		default:
			fields[f] = value
			raw.nested = raw.nested || kind == '[' || kind == '{'
		}
		return err
	})
	switch {
	case hasVersion && !hasFound:
		r.noteIgnored("version")
	case hasVersion && raw.lacksValue() && raw.has(typeName):
		bad = errors.New("this is a collection as kvctl get or scan prints it, which cannot be imported: use kvctl export")
	}
	switch {
	case err != nil:
		return atLine(raw.line, err)
	case bad != nil:
		return r.reject(raw.line, bad)
	default:
		return r.take(&raw)
	}
}
