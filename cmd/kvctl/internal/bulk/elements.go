package bulk

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

// This file has the elements of a part in JSON. If one of them is not text, all their strings are
// base64, except for scores and IDs.

// MaxRowWords limits the words in the elements of one row. A word may take two bytes in the row, and takes
// about fifty in memory.
const MaxRowWords = 1 << 22

// ErrManyWords is returned for a row with more than [MaxRowWords].
var ErrManyWords = fmt.Errorf("the row has more than %d elements, fields and values: spread them over several rows, each with its offset", MaxRowWords)

// elementExamples show the form of each type.
var elementExamples = map[valuetype.Type]string{
	valuetype.Hash:      `{"name":"Ann"}`,
	valuetype.List:      `["a","b"]`,
	valuetype.Set:       `["a","b"]`,
	valuetype.SortedSet: `{"ann":1.5}`,
	valuetype.Stream:    `{"1700000000000-0":["field","value"]}`,
}

// ElementExample shows the elements of a type in JSON.
func ElementExample(kind valuetype.Type) string { return elementExamples[kind] }

func isArray(kind valuetype.Type) bool { return kind == valuetype.List || kind == valuetype.Set }

// encodeElements returns the elements of a part, either as text or in base64.
func encodeElements(p *Part) (text, inBase64 json.RawMessage) {
	if allText(p.Elements) {
		return appendElements(nil, p, appendText), nil
	}
	return nil, appendElements(nil, p, appendBase64)
}

func allText(elements []collection.Element) bool {
	for _, e := range elements {
		for _, word := range e {
			if text, _ := api.Text(word); text == nil {
				return false
			}
		}
	}
	return true
}

func appendText(dst, word []byte) []byte {
	dst, _ = jsontext.AppendQuote(dst, word) // it fails only for invalid Unicode
	return dst
}

func appendBase64(dst, word []byte) []byte {
	return appendText(dst, base64.StdEncoding.AppendEncode(nil, word))
}

func appendElements(dst []byte, p *Part, appendWord func(dst, word []byte) []byte) []byte {
	brackets := "{}"
	if isArray(p.Type) {
		brackets = "[]"
	}
	dst = append(dst, brackets[0])
	for i, e := range p.Elements {
		if i > 0 {
			dst = append(dst, ',')
		}
		switch p.Type {
		case valuetype.Hash:
			dst = append(appendWord(dst, e[0]), ':')
			dst = appendWord(dst, e[1])
		case valuetype.SortedSet:
			dst = append(appendWord(dst, e[0]), ':')
			dst = appendScore(dst, e[1])
		case valuetype.Stream:
			dst = append(appendText(dst, e[0]), ':')
			dst = appendWords(dst, e[1:], appendWord)
		default:
			dst = appendWord(dst, e[0])
		}
	}
	return append(dst, brackets[1])
}

// appendScore appends a number, or a string for an infinite score.
func appendScore(dst, score []byte) []byte {
	if json.Valid(score) {
		return append(dst, score...)
	}
	return appendText(dst, score)
}

func appendWords(dst []byte, words [][]byte, appendWord func(dst, word []byte) []byte) []byte {
	dst = append(dst, '[')
	for i, word := range words {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendWord(dst, word)
	}
	return append(dst, ']')
}

// EncodeWords returns words that are text as a JSON array.
func EncodeWords(words [][]byte) string { return string(appendWords(nil, words, appendText)) }

// DecodeWords is the inverse of [EncodeWords]. It also reads an object of fields and values.
func DecodeWords(text []byte) ([][]byte, error) {
	d := newElementDecoder(text, false)
	words := d.entry()
	if d.err != nil || !json.Valid(text) {
		return nil, errors.New(`write the fields and values of the entry like ["field","value"]`)
	}
	return words, nil
}

// DecodeElements reads the elements of a part. A value that is not a string counts as its JSON text.
func DecodeElements(kind valuetype.Type, text []byte, inBase64 bool) (elements []collection.Element, err error) {
	d := newElementDecoder(text, inBase64)
	if isArray(kind) {
		for _, word := range d.words() {
			elements = append(elements, collection.Element{word})
		}
	} else {
		d.enclosed('{', '}', func() { elements = append(elements, d.member(kind)) })
	}
	if errors.Is(d.err, ErrManyWords) {
		return nil, d.err
	}
	if d.err != nil {
		return nil, fmt.Errorf("%w: write those of a %s like %s", d.err, kind, elementExamples[kind])
	}
	return elements, nil
}

// elementDecoder reads elements. After a failure its methods return nil.
type elementDecoder struct {
	in       *jsontext.Decoder
	inBase64 bool
	// count is the number of words so far.
	count int
	err   error
}

func newElementDecoder(text []byte, inBase64 bool) *elementDecoder {
	return &elementDecoder{in: jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true)), inBase64: inBase64}
}

// enclosed reads an array or an object, by calling item until it ends.
func (d *elementDecoder) enclosed(begin, end jsontext.Kind, item func()) {
	if d.err == nil && d.in.PeekKind() != begin {
		d.err = errors.New("the elements have another form")
	}
	if d.err == nil {
		_, d.err = d.in.ReadToken()
	}
	for d.err == nil && d.in.PeekKind() != end {
		item()
	}
	if d.err == nil {
		_, d.err = d.in.ReadToken()
	}
}

func (d *elementDecoder) member(kind valuetype.Type) collection.Element {
	switch kind {
	case valuetype.Stream:
		id := d.text()
		return append(collection.Element{id}, d.entry()...)
	case valuetype.SortedSet:
		return collection.Element{d.word(), d.text()}
	default:
		return collection.Element{d.word(), d.word()}
	}
}

// entry reads the fields and values of an entry of a stream, from an array or an object.
func (d *elementDecoder) entry() (words [][]byte) {
	if d.err != nil || d.in.PeekKind() != '{' {
		return d.words()
	}
	d.enclosed('{', '}', func() { words = append(words, d.word(), d.word()) })
	return words
}

func (d *elementDecoder) words() (words [][]byte) {
	d.enclosed('[', ']', func() { words = append(words, d.word()) })
	return words
}

// word reads a value that may be in base64.
func (d *elementDecoder) word() []byte {
	word := d.text()
	if d.err == nil && d.inBase64 {
		word, d.err = base64.RawStdEncoding.DecodeString(strings.TrimRight(string(word), "="))
	}
	return word
}

func (d *elementDecoder) text() (text []byte) {
	if d.err != nil {
		return nil
	}
	d.count++
	value, err := d.in.ReadValue()
	switch {
	case err != nil:
		d.err = err
	case d.count > MaxRowWords:
		d.err = ErrManyWords
	case value.Kind() == 'n':
		d.err = errors.New("an element is null")
	case value.Kind() == '"':
		text, d.err = jsontext.AppendUnquote([]byte{}, value)
	default:
		text = bytes.Clone(value)
	}
	return text
}
