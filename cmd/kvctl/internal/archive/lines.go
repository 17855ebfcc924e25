package archive

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"iter"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
)

// lineFormat encodes and decodes the lines of one kind of file.
type lineFormat[Line any] struct {
	appendTo func(Line, []byte) ([]byte, error)
	parse    func([]byte) (Line, error)
	record   func(Line) bulk.Record
}

// recordLines is the format of the file of a partition.
var recordLines = lineFormat[bulk.Record]{
	appendTo: bulk.Record.AppendLine,
	parse:    bulk.ParseLine,
	record:   func(r bulk.Record) bulk.Record { return r },
}

// changeLines is the format of a file with changes.
var changeLines = lineFormat[bulk.Change]{
	appendTo: bulk.Change.AppendLine,
	parse:    bulk.ParseChangeLine,
	record:   func(c bulk.Change) bulk.Record { return c.Record },
}

// readBufferBytes is the size of the reads from a file, before and after decompression.
const readBufferBytes = 64 << 10

// decode returns the lines that a reader has, and ends after the first error.
func (f lineFormat[Line]) decode(r io.Reader) iter.Seq2[Line, error] {
	return func(yield func(Line, error) bool) {
		input := bufio.NewReaderSize(r, readBufferBytes)
		var text []byte
		for {
			var err error
			text, err = readLine(input, text[:0])
			if err != nil && !errors.Is(err, io.EOF) {
				var none Line
				yield(none, err)
				return
			}
			line, err := f.parse(bytes.TrimSuffix(text, []byte("\n")))
			if err != nil {
				// The file has ended, is corrupt, or was edited and has other white space.
				f.decodeValues(io.MultiReader(bytes.NewReader(text), input))(yield)
				return
			}
			if !yield(line, nil) {
				return
			}
		}
	}
}

// readLine appends the next line to text, with its line feed.
func readLine(input *bufio.Reader, text []byte) ([]byte, error) {
	for {
		part, err := input.ReadSlice('\n')
		text = append(text, part...)
		if !errors.Is(err, bufio.ErrBufferFull) {
			return text, err
		}
	}
}

// decodeValues is a slower decode, which accepts any white space within and between the JSON values.
func (f lineFormat[Line]) decodeValues(r io.Reader) iter.Seq2[Line, error] {
	return func(yield func(Line, error) bool) {
		decoder := json.NewDecoder(r)
		for {
			var text json.RawMessage
			var line Line
			err := decoder.Decode(&text)
			if errors.Is(err, io.EOF) {
				return
			}
			if err == nil {
				line, err = f.parse(text)
			}
			if !yield(line, err) || err != nil {
				return
			}
		}
	}
}
