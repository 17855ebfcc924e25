package transfer

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/pflag"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/ianaindex"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/exchange"
	"github.com/skshohagmiah/clusterkit/internal/cli"
)

// fileFormats are the values of --format, which are also the endings of file names.
var fileFormats = map[string]exchange.Format{
	"jsonl": exchange.JSONLines, "ndjson": exchange.JSONLines, "json": exchange.JSONLines,
	"csv": exchange.CSV, "etcd": exchange.Etcd,
}

// fileFlags are the flags of kvctl import that describe its file.
type fileFlags struct {
	format, encoding, separator, blanks, leaseTTL string
	keyColumn, valueColumn, typeColumn            string
	base64                                        string
	noHeader                                      bool
}

func (f *fileFlags) register(set *pflag.FlagSet) {
	set.StringVar(&f.format, "format", "", "input format: jsonl, csv or etcd (default: autodetect)")
	set.StringVar(&f.encoding, "encoding", "", "character encoding of a file without a byte order mark, such as windows-1250 or shift_jis (default: UTF-8)")
	set.StringVar(&f.keyColumn, "key-column", "", "column or JSON field that contains the key (default: key)")
	set.StringVar(&f.valueColumn, "value-column", "", "column or JSON field that contains the value (default: value)")
	set.StringVar(&f.typeColumn, "type-column", "", "column or JSON field that contains the Redis type, or none to import values as strings (default: autodetect)")
	set.BoolVar(&f.noHeader, "no-header", false, "CSV: treat the first row as data, and number the columns 1, 2, ...")
	set.StringVar(&f.separator, "separator", "", "CSV: delimiter, either one character or tab (default: detect , ; | or tab from the header)")
	set.StringVar(&f.blanks, "blanks", "", "CSV: keep or trim whitespace around cells (default: keep, but stop if the header also has it)")
	set.StringVar(&f.leaseTTL, "lease-ttl", "", "etcd: TTL for keys with a lease, such as 1h, or 0 for no expiration (default: stop with an error)")
	set.StringVar(&f.base64, "base64", "", "decode base64 values, or keep them unchanged (default: decode Consul, etcd and Cloudflare KV dumps)")
}

func (f *fileFlags) options() (exchange.Options, error) {
	o := exchange.Options{
		Format: fileFormats[strings.ToLower(f.format)], Blanks: exchange.Blanks(strings.ToLower(f.blanks)),
		KeyColumn: f.keyColumn, ValueColumn: f.valueColumn, TypeColumn: f.typeColumn, NoHeader: f.noHeader,
		Base64: exchange.Base64(strings.ToLower(f.base64)),
	}
	if strings.EqualFold(f.typeColumn, exchange.NoTypeColumn) {
		o.TypeColumn = exchange.NoTypeColumn
	}
	if f.encoding != "" {
		web, _ := htmlindex.Get(f.encoding)
		registered, _ := ianaindex.IANA.Encoding(f.encoding) // it adds the code pages of DOS
		if strings.Contains(strings.ToLower(f.encoding), "ascii") {
			web, _ = ianaindex.IANA.Encoding("us-ascii") // on the web, the name means Windows-1252
		}
		if o.Encoding = cmp.Or(web, registered); o.Encoding == nil {
			return o, fmt.Errorf("--encoding is %q: use a name like utf-8, utf-16le, windows-1251, macintosh or shift_jis", f.encoding)
		}
	}
	if f.leaseTTL != "" {
		ttl, err := cli.ParseDuration(f.leaseTTL)
		if err != nil || !exchange.ValidTTL(ttl) {
			return o, fmt.Errorf("--lease-ttl is %q: use a duration from 1ms to 100 years, like 1h, or 0 for no expiry", f.leaseTTL)
		}
		o.LeaseTTL = &ttl
	}
	switch s := f.separator; {
	case strings.EqualFold(s, "tab"), s == `\t`:
		o.Separator = '\t'
	case len(s) == 1 && !strings.Contains("\"\r\n", s):
		o.Separator = s[0]
	case s != "":
		return o, fmt.Errorf("--separator is %q: use tab, or one ASCII character like ';'", s)
	}
	switch {
	case f.format != "" && o.Format == "":
		return o, fmt.Errorf("--format is %q: use jsonl, csv (with any separator) or etcd", f.format)
	case o.Blanks != "" && o.Blanks != exchange.KeepBlanks && o.Blanks != exchange.TrimBlanks:
		return o, fmt.Errorf("--blanks is %q: use keep or trim", f.blanks)
	case o.Base64 != "" && o.Base64 != exchange.DecodeBase64 && o.Base64 != exchange.KeepBase64:
		return o, fmt.Errorf("--base64 is %q: use decode or keep", f.base64)
	case f.keyColumn != "" && strings.EqualFold(f.keyColumn, f.valueColumn):
		return o, errors.New("--key-column and --value-column are the same: choose two columns")
	}
	return o, nil
}
