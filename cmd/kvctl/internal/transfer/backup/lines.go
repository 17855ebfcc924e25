package backup

import (
	"bufio"
	"cmp"
	"encoding/json"
	"io"
	"iter"
	"math"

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
var changeLines = lineFormat[change]{
	appendTo: func(c change, b []byte) ([]byte, error) { return bulk.AppendJSONLine(b, c) },
	parse: func(line []byte) (c change, err error) {
		err = json.Unmarshal(line, &c)
		return c, err
	},
	record: change.Record,
}

// readBufferBytes is the size of the reads from a file, before and after decompression.
const readBufferBytes = 64 << 10

// decode returns the lines that a reader has, and ends after the first error.
func (f lineFormat[Line]) decode(r io.Reader) iter.Seq2[Line, error] {
	return func(yield func(Line, error) bool) {
		var none Line
		scanner := bufio.NewScanner(r)
		scanner.Buffer(make([]byte, readBufferBytes), math.MaxInt)
		for scanner.Scan() {
			line, err := f.parse(scanner.Bytes())
			if err != nil {
				yield(none, cmp.Or(scanner.Err(), err)) // a failed read leaves an incomplete line
				return
			}
			if !yield(line, nil) {
				return
			}
		}
		if err := scanner.Err(); err != nil {
			yield(none, err)
		}
	}
}
