package exchange

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"

	"github.com/skshohagmiah/clusterkit/internal/cli"
)

const (
	// headBytes is how much of a file decides its format.
	headBytes     = 64 << 10
	byteOrderMark = "\ufeff"
)

// text is the content of a file in UTF-8.
type text struct {
	*bufio.Reader
	// head is a copy of the first headBytes.
	head []byte
}

// signatureBytes is how much of a file the signatures of [otherFiles] need.
const signatureBytes = 512

// otherFiles are well-known files that are not tables. A signature matches the first bytes of a file, each
// byte read as the character with its number.
var otherFiles = []struct {
	signature *regexp.Regexp
	advice    string
}{
	{regexp.MustCompile(`^PK\x03\x04`), "a spreadsheet (xlsx, ods) or a zip archive: save the sheet as CSV, or unpack the archive"},
	{regexp.MustCompile(`^\xd0\xcf\x11\xe0`), "an Excel workbook (xls): save the sheet as CSV"},
	{regexp.MustCompile(`^\x1f\x8b`), "compressed with gzip: use gzip -dc FILE | kvctl import -"},
	{regexp.MustCompile(`^\x28\xb5\x2f\xfd`), "compressed with zstd: use zstd -dc FILE | kvctl import -, or kvctl restore for a backup"},
	{regexp.MustCompile(`^BZh\d1AY`), "compressed with bzip2: use bzip2 -dc FILE | kvctl import -"},
	{regexp.MustCompile(`^\xfd7zXZ`), "compressed with xz: use xz -dc FILE | kvctl import -"},
	{regexp.MustCompile(`^meta\.json\x00`), "a snapshot of Consul, Vault or Nomad: for Consul, import the output of consul kv export instead"},
	{regexp.MustCompile(`(?s)^.{257}ustar *\x00`), "a tar archive: unpack it"},
	{regexp.MustCompile(`^(REDIS\d{4}|VALKEY\d{3})\xfa`), "a Redis snapshot (RDB): start redis-server with it, and use kvctl import redis://HOST:PORT"},
	{regexp.MustCompile(`(?s)^\x00{8}.{8}\xed\xda\x0c\xed`), "an etcd snapshot or another bbolt database: import the output of etcdctl get --prefix '' -w json instead"},
	{regexp.MustCompile(`^SQLite format 3\x00`), "an SQLite database: export a table as CSV"},
	{regexp.MustCompile(`^PAR1\x15`), "a Parquet file: convert it to CSV or JSON Lines"},
	{regexp.MustCompile(`^%PDF-\d`), "a PDF document: use CSV or JSON Lines"},
	{regexp.MustCompile(`(?i)^\s*<(\?xml|!doctype|html)`), "XML or HTML: use CSV or JSON Lines"},
}

// openText decodes a file, and rejects the [otherFiles].
func openText(file io.Reader, enc encoding.Encoding) (*text, error) {
	raw := bufio.NewReaderSize(file, headBytes)
	start, err := raw.Peek(signatureBytes)
	if err := ignoreEOF(err); err != nil {
		return nil, err
	}
	start, _ = charmap.ISO8859_1.NewDecoder().Bytes(start) // all bytes are valid
	for _, f := range otherFiles {
		if f.signature.Match(start) {
			return nil, fmt.Errorf("this is %s", f.advice)
		}
	}
	decoded := bufio.NewReaderSize(cli.NewTextReader(raw, enc), headBytes)
	head, err := decoded.Peek(headBytes)
	return &text{Reader: decoded, head: bytes.Clone(head)}, ignoreEOF(err)
}

func ignoreEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

const encodingAdvice = "or pass the encoding that it has, such as --encoding windows-1250, shift_jis or utf-16le"

var errBinary = errors.New("this is binary data, or text in an unknown encoding: save the file as CSV or JSON Lines in UTF-8, " + encodingAdvice)
