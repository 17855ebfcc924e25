// Package exchange converts between records and the formats of other programs. It reads JSON Lines,
// CSV, the dumps of other stores and the keys of a running Redis, and writes the first two.
package exchange

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"time"

	"golang.org/x/text/encoding"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/cli"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

const (
	// maxRowBytes has room for the largest key and value, even if JSON escapes each byte with six.
	maxRowBytes = 6*api.MaxLargeValueBytes + 1<<20
	// maxBadRows is the number of bad rows after which reading stops.
	maxBadRows = 10
	// maxIgnoredNames is the number of columns that are named as not imported.
	maxIgnoredNames = 30
)

var errLongRow = fmt.Errorf("the row has more than %d MiB, and a value may have %d bytes: shorten it, or add the closing quote that is missing", maxRowBytes>>20, api.MaxLargeValueBytes)

// Format is the format of a file.
type Format string

// The formats.
const (
	JSONLines Format = "jsonl"
	CSV       Format = "csv"
	Etcd      Format = "etcd"
)

// Blanks says what blanks around the cells of CSV mean.
type Blanks string

// The meanings of blanks. By default they are kept, but refused as ambiguous if the header has
// them too.
const (
	KeepBlanks Blanks = "keep"
	TrimBlanks Blanks = "trim"
)

// Options describe a file. With the zero value, [Read] decides by the content.
type Options struct {
	Format Format
	// Encoding applies to a file without a byte order mark. The default is UTF-8.
	Encoding encoding.Encoding
	// KeyColumn and ValueColumn replace the names key and value, in CSV and JSON Lines.
	KeyColumn, ValueColumn string
	// TypeColumn is the column that names the types of Redis, or [NoTypeColumn].
	TypeColumn string
	// NoHeader says that CSV begins with data. Its columns are then named 1, 2 and so on.
	NoHeader  bool
	Separator byte
	Blanks    Blanks
	Base64    Base64
	// LeaseTTL is the lifetime of etcd's keys with a lease, or 0 for no expiry. If it is nil,
	// these keys go to [Sink.Skip].
	LeaseTTL *time.Duration
}

// Sink receives the content of a source. The texts that it gets are safe for a terminal.
//
// Skip, Alter and Omit report data that the import would lose.
type Sink interface {
	// Add receives a record that is within the limits of the cluster, for a [bulk.Spool]. An error ends the reading.
	Add(bulk.Record) error
	// Skip receives a key that cannot be imported.
	Skip(r bulk.Record, reason string)
	// Alter receives a key that the cluster cannot hold as the source has it. how is a phrase like
	// "without their consumer groups".
	Alter(r bulk.Record, how string)
	// Omit receives a remark on data that is left out, and has no key to name.
	Omit(remark string)
	// Adapt is like Alter, for a difference that the user has chosen, or that Redis makes too.
	Adapt(r bulk.Record, how string)
	// Note receives a remark on how the source was read.
	Note(remark string)
}

// Read passes the records of a file to the sink. Its error names the first bad rows by their
// lines. The caller must then discard what the sink has received.
func Read(file io.Reader, o Options, to Sink) error {
	err := readRows(file, o, to)
	if invalid, ok := errors.AsType[cli.InvalidTextError](err); ok {
		return fmt.Errorf("%w, %s", invalid, encodingAdvice)
	}
	return err
}

func readRows(file io.Reader, o Options, to Sink) error {
	t, err := openText(file, o.Encoding)
	if err != nil {
		return err
	}
	r := &reader{Options: o, text: t, sink: to, noun: "field", ignored: map[string]bool{}, unused: map[string]field{}}
	defer r.held.close()
	if all, end := t.Peek(headBytes); errors.Is(end, io.EOF) && len(bytes.TrimSpace(all)) == 0 {
		to.Note("the input is empty; if that is unexpected, check the command that made it")
		return nil
	}
	format := cmp.Or(o.Format, detect(t.head, o))
	if err := r.checkOptions(format); err != nil {
		return err
	}
	switch format {
	case CSV:
		r.noun = "column"
		err = r.readCSV()
	case Etcd:
		err = r.readEtcd()
	default:
		err = r.readJSON()
	}
	if err == nil {
		err = r.finish()
	}
	if err == nil && len(r.bad) == 0 {
		r.noteUnusedLeaseTTL(format)
		return nil
	}
	return explainFailure(t.head, errors.Join(append(r.bad, err)...))
}

var (
	etcdStart = regexp.MustCompile(`^\s*\{\s*("count"\s*:\s*\d+\s*,\s*)?("header"\s*:\s*\{\s*"(cluster_id|member_id|revision)"|"kvs"\s*:\s*\[)`)
	// A brace alone does not mean JSON, because a key may begin with a {tag}.
	jsonStart = regexp.MustCompile(`^\s*(\[\s*)?(\{\s*(["'}]|$)|\]\s*$)`)
)

// detect returns the format of a file that begins with head.
func detect(head []byte, o Options) Format {
	switch {
	case o.NoHeader:
		return CSV
	case etcdStart.Match(head):
		return Etcd
	case jsonStart.Match(head):
		return JSONLines
	default:
		return CSV
	}
}

// reader is the state that all formats of files share.
type reader struct {
	Options
	text *text
	sink Sink
	bad  []error
	// noun is what the format calls the parts of a row: column or field.
	noun string
	// doubtsBlanks is set if blanks around a cell may be layout.
	doubtsBlanks bool
	// headerRepeated is set once a row has repeated the header, as in concatenated files.
	headerRepeated bool
	// ignored has the names that were noted as not imported. unused has the extras that will be,
	// at the end of the file.
	ignored map[string]bool
	unused  map[string]field
	// omitsExpiry is set once an ignored name has been reported as a possible expiration.
	omitsExpiry bool

	survey    typeSurvey
	encodings base64Survey
	held      heldRows
	// originsEncoded is the result of [reader.decideBase64].
	originsEncoded bool
	// hasEtcdRows is set if a row is an entry of etcd, as jq '.kvs[]' prints it.
	hasEtcdRows bool
}

// reject records a bad row. It returns an error when there are too many to continue.
func (r *reader) reject(line int, err error) error {
	if len(r.bad) == maxBadRows {
		return fmt.Errorf("more bad rows follow, from line %d on", line)
	}
	r.bad = append(r.bad, atLine(line, err))
	return nil
}

func atLine(line int, err error) error { return fmt.Errorf("line %d: %w", line, err) }

func (r *reader) note(format string, args ...any) { r.sink.Note(fmt.Sprintf(format, args...)) }

// expiryName matches the [plainName] of a column that probably says when the keys expire.
var expiryName = regexp.MustCompile(`^p?(ttl|expir)|ttl$|^exp$|^valid(until|to)$`)

// noteUnknown reports a column without a meaning. The first that seems to have expirations is an
// omission, because the keys would become permanent.
func (r *reader) noteUnknown(name string) {
	if !r.omitsExpiry && expiryName.MatchString(plainName(name)) {
		r.omitsExpiry = true
		r.ignored[name] = true
		r.sink.Omit(fmt.Sprintf("the %s %s is not imported, so the keys would not expire: name it ttl, ttl_ms or expires", r.noun, bulk.Quote(name)))
	}
	r.noteIgnored(name)
}

// noteIgnored says once that a column is not imported, unless there are too many to read.
func (r *reader) noteIgnored(name string) {
	if r.ignored[name] || len(r.ignored) > maxIgnoredNames {
		return
	}
	r.ignored[name] = true
	if len(r.ignored) > maxIgnoredNames {
		r.note("more %ss are not imported", r.noun)
		return
	}
	r.note("the %s %s is not imported", r.noun, bulk.Quote(name))
}

// checkLimits returns an error if the cluster would refuse the record.
func checkLimits(r bulk.Record) error {
	if e, ok := errors.AsType[*api.Error](cmp.Or(client.CheckKey(r.Key), client.CheckValue(r.Value))); ok {
		return errors.New(e.Message) // without the code, which would blame the command line
	}
	if r.Part == nil {
		return nil
	}
	for _, e := range r.Part.Elements {
		if err := collection.CheckElement(r.Part.Type, e); err != nil {
			return err
		}
	}
	return nil
}

// addOrSkip skips a key of another store that is beyond the limits. Unlike a row in a file, the
// user cannot simply correct it.
func addOrSkip(to Sink, r bulk.Record) error {
	beyond := checkLimits(r)
	if beyond == nil {
		return to.Add(r)
	}
	to.Skip(r, beyond.Error())
	return nil
}
