package backup

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
)

// File describes the file of one partition, or one with changes.
type File struct {
	Name string `json:"name"`
	// Taken is the time whose state the file has.
	Taken time.Time `json:"taken"`
	Keys  int       `json:"keys"`
	// SHA256 is the checksum of the compressed file.
	SHA256 string `json:"sha256"`
	// Databases is set if some keys are outside database 0.
	Databases bool `json:"databases,omitempty"`
	// Collections is set if some keys are collections. Pieces is set while some are not assembled.
	Collections bool `json:"collections,omitempty"`
	Pieces      bool `json:"pieces,omitempty"`
	// LargeValues is set if some strings or elements need protocol 4: see [bulk.Record.HasLargeValue].
	LargeValues bool `json:"large_values,omitempty"`
	// Damage is what the file lacks.
	Damage Damage `json:"damage,omitzero"`
}

// count adds a line to the description.
func (f *File) count(line fileLine) {
	r := line.Record()
	if r.BeginsKey() {
		f.Keys++
	}
	f.Databases = f.Databases || r.Database != 0
	f.Collections = f.Collections || r.Part != nil || r.Piece != nil
	f.Pieces = f.Pieces || r.Piece != nil
	f.LargeValues = f.LargeValues || line.HasLargeValue()
}

func hasCollections(f File) bool { return f.Collections }

// fileLine is a line of a file: a [bulk.JSON] or a [change].
type fileLine interface {
	Record() bulk.Record
	HasLargeValue() bool
}

const fileEnding = ".ndjson.zst"

func partitionName(partition int) string { return fmt.Sprintf("partition-%d", partition) }

func checksum(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

// writeLines writes a new file whose name begins with stem.
func writeLines[Line fileLine](ctx context.Context, to Place, stem string, now time.Time, all iter.Seq2[Line, error]) (File, error) {
	// The random part keeps a file apart from the one that it replaces, and from those of
	// another backup that runs to the same place.
	f := File{Name: stem + now.Format("-20060102T150405-") + rand.Text()[:8] + fileEnding, Taken: now}
	sum := sha256.New()
	err := to.create(ctx, f.Name, func(w io.Writer) (err error) {
		z, err := zstd.NewWriter(io.MultiWriter(w, sum))
		if err != nil {
			return err
		}
		defer func() { err = cmp.Or(err, z.Close()) }()
		encoder := json.NewEncoder(z)
		encoder.SetEscapeHTML(false)
		for line, err := range all {
			if err := cmp.Or(err, ctx.Err()); err != nil {
				return err
			}
			if err := encoder.Encode(line); err != nil {
				return err
			}
			f.count(line)
		}
		return nil
	})
	f.SHA256 = hex.EncodeToString(sum.Sum(nil))
	return f, err
}

// readFile calls use for each record in the file of a partition.
func readFile(ctx context.Context, from Place, f File, use func(bulk.Record) error) error {
	return readLines(ctx, from, f, func(j bulk.JSON) error {
		r, err := j.Decode()
		if err != nil {
			return err
		}
		return use(r)
	})
}

// readLines calls use for each line of a file, and then compares the file with the manifest.
func readLines[Line fileLine](ctx context.Context, from Place, f File, use func(Line) error) error {
	r, err := openFile(ctx, from, f.Name)
	if err != nil {
		return err
	}
	defer r.close()
	sum := sha256.New()
	file := bufio.NewReader(io.TeeReader(r, sum))
	keys, err := decompress(file, use)
	if err != nil {
		return cmp.Or(r.failure, fmt.Errorf("%s in %s: %w", f.Name, from, err))
	}
	if _, err := io.Copy(io.Discard, file); err != nil {
		return err
	}
	if found := hex.EncodeToString(sum.Sum(nil)); found != f.SHA256 || keys != f.Keys {
		return fmt.Errorf("%s in %s is damaged: it has %d keys and the checksum %s, and the manifest says %d and %s", f.Name, from, keys, found, f.Keys, f.SHA256)
	}
	return nil
}

// lines is [readLines] as a sequence that ends after its first error.
func lines[Line fileLine](ctx context.Context, from Place, f File) iter.Seq2[Line, error] {
	return func(yield func(Line, error) bool) {
		stopped := errors.New("the caller wants no more lines")
		err := readLines(ctx, from, f, func(line Line) error {
			if !yield(line, nil) {
				return stopped
			}
			return nil
		})
		if err != nil && !errors.Is(err, stopped) {
			var none Line
			yield(none, err)
		}
	}
}

func decompress[Line fileLine](file io.Reader, use func(Line) error) (n int, err error) {
	z, err := zstd.NewReader(file)
	if err != nil {
		return 0, err
	}
	defer z.Close()
	for line, err := range decoded[Line](z) {
		if err != nil {
			return n, fmt.Errorf("it is damaged after %d keys: %w", n, err)
		}
		if err := use(line); err != nil {
			return n, err
		}
		if line.Record().BeginsKey() {
			n++
		}
	}
	return n, nil
}

// decoded returns the JSON values that a reader has, and ends after the first error.
func decoded[Line any](r io.Reader) iter.Seq2[Line, error] {
	return func(yield func(Line, error) bool) {
		for decoder := json.NewDecoder(r); ; {
			var line Line
			if err := decoder.Decode(&line); errors.Is(err, io.EOF) || !yield(line, err) || err != nil {
				return
			}
		}
	}
}
