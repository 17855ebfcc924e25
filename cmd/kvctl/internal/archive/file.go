package archive

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"sync"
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
	// LargeValues is set if some strings or elements are large: see [bulk.Record.HasLargeValue].
	LargeValues bool `json:"large_values,omitempty"`
	// Damage is what the file lacks.
	Damage Damage `json:"damage,omitzero"`
}

// count adds a line to the description.
func (f *File) count(r bulk.Record) {
	if r.BeginsKey() {
		f.Keys++
	}
	f.Databases = f.Databases || r.Database != 0
	f.Collections = f.Collections || r.Part != nil || r.Piece != nil
	f.Pieces = f.Pieces || r.Piece != nil
	f.LargeValues = f.LargeValues || r.HasLargeValue()
}

func hasCollections(f File) bool { return f.Collections }

const fileEnding = ".ndjson.zst"

func partitionName(partition int) string { return fmt.Sprintf("partition-%d", partition) }

func checksum(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

// compressors has idle zstd encoders, whose buffers may be larger than a small partition.
var compressors = sync.Pool{New: func() any {
	z, _ := zstd.NewWriter(nil, // the options are valid
		zstd.WithEncoderLevel(zstd.SpeedFastest),
		zstd.WithAllLitEntropyCompression(true), // it saves a quarter of base64, even without repetitions
		zstd.WithWindowSize(1<<20),
		zstd.WithEncoderConcurrency(1),
	)
	return z
}}

// writeLines writes a new file whose name begins with stem.
func writeLines[Line any](
	ctx context.Context, to Place, stem string, now time.Time, format lineFormat[Line], all iter.Seq2[Line, error],
) (File, error) {
	// The random part keeps a file apart from the one that it replaces, and from those of
	// another backup that runs to the same place.
	f := File{Name: stem + now.Format("-20060102T150405-") + rand.Text()[:8] + fileEnding, Taken: now}
	sum := sha256.New()
	err := to.create(ctx, f.Name, func(w io.Writer) (err error) {
		z, _ := compressors.Get().(*zstd.Encoder)
		defer compressors.Put(z)
		z.Reset(io.MultiWriter(w, sum))
		defer func() { err = cmp.Or(err, z.Close()) }()
		var text []byte
		for line, err := range all {
			if err := cmp.Or(err, ctx.Err()); err != nil {
				return err
			}
			if text, err = format.appendTo(line, text[:0]); err != nil {
				return err
			}
			if _, err := z.Write(text); err != nil {
				return err
			}
			f.count(format.record(line))
		}
		return nil
	})
	f.SHA256 = hex.EncodeToString(sum.Sum(nil))
	return f, err
}

// readFile calls use for each record in the file of a partition.
func readFile(ctx context.Context, from Place, f File, use func(bulk.Record) error) error {
	return readLines(ctx, from, f, recordLines, use)
}

// readLines calls use for each line of a file, and then compares the file with the manifest.
func readLines[Line any](ctx context.Context, from Place, f File, format lineFormat[Line], use func(Line) error) error {
	r, err := openFile(ctx, from, f.Name)
	if err != nil {
		return err
	}
	defer r.close()
	sum := sha256.New()
	file := bufio.NewReaderSize(io.TeeReader(r, sum), readBufferBytes)
	keys, err := decompress(file, f.Keys < fewKeys, format, use)
	if err != nil {
		return cmp.Or(r.failure, fmt.Errorf("%s in %s: %w", f.Name, from, err))
	}
	if _, err := io.Copy(io.Discard, file); err != nil {
		return err
	}
	if found := hex.EncodeToString(sum.Sum(nil)); found != f.SHA256 || keys != f.Keys {
		return fmt.Errorf("%s in %s is corrupted: it has %d keys and the checksum %s, and the manifest says %d and %s", f.Name, from, keys, found, f.Keys, f.SHA256)
	}
	return nil
}

// A day of changes has thousands of small files, and each request to a bucket takes tens of milliseconds.
// So aheadFiles are downloaded at a time, if they have less than aheadBytes.
const aheadFiles, aheadBytes = 16, 1 << 20

// readAhead returns a place from which to read each file. That is from itself if the file is large or unreadable.
func readAhead(ctx context.Context, from Place, files []File) []Place {
	places := slices.Repeat([]Place{from}, len(files))
	var downloads sync.WaitGroup
	for i, f := range files {
		downloads.Go(func() {
			if content, err := readAll(ctx, from, f.Name, aheadBytes); err == nil && len(content) < aheadBytes {
				places[i] = downloadedFile{from, content}
			}
		})
	}
	downloads.Wait()
	return places
}

// downloadedFile is a [Place] that opens one file, which it has in memory.
type downloadedFile struct {
	Place
	content []byte
}

func (f downloadedFile) open(context.Context, string) (io.ReadCloser, error) {
	return io.NopCloser(bytes.NewReader(f.content)), nil
}

// readRecords is [readFile] as a sequence, for the files of some partitions.
func readRecords(ctx context.Context, from Place, files ...File) bulk.Records {
	return func(yield func(bulk.Record, error) bool) {
		stopped := errors.New("the caller wants no more records")
		for _, f := range files {
			err := readFile(ctx, from, f, func(r bulk.Record) error {
				if !yield(r, nil) {
					return stopped
				}
				return nil
			})
			if err != nil {
				if !errors.Is(err, stopped) {
					yield(bulk.Record{}, err)
				}
				return
			}
		}
	}
}

// fewKeys is the size of a file below which the full buffers of a decoder cost more time than they save.
const fewKeys = 1000

func decompress[Line any](file io.Reader, small bool, format lineFormat[Line], use func(Line) error) (n int, err error) {
	z, err := zstd.NewReader(file, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(small))
	if err != nil {
		return 0, err
	}
	defer z.Close()
	for line, err := range format.decode(z) {
		if err != nil {
			return n, fmt.Errorf("it is corrupted after %d keys: %w", n, err)
		}
		if err := use(line); err != nil {
			return n, err
		}
		if format.record(line).BeginsKey() {
			n++
		}
	}
	return n, nil
}
