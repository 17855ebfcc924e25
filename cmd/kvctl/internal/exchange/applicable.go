package exchange

import (
	"errors"
	"fmt"
)

// ErrInapplicable is returned for an option that the format of the file cannot honour.
var ErrInapplicable = errors.New("does not apply to this input")

// checkOptions rejects the options that ask for other keys or values than the format gives. The options of
// another format only get a note, because a script may pass the same ones for all its files.
func (r *reader) checkOptions(format Format) error {
	if format != CSV && (r.Separator != 0 || r.NoHeader || r.Blanks == TrimBlanks) {
		r.note("--separator, --no-header and --blanks apply only to CSV, and the format is %s", format)
	}
	if format != Etcd {
		return nil
	}
	if r.choosesTypeColumn() {
		r.note("--type-column has no effect, because etcd has only strings")
	}
	var flag string
	switch {
	case r.KeyColumn != "" && plainName(r.KeyColumn) != "key":
		flag = "--key-column"
	case r.ValueColumn != "" && plainName(r.ValueColumn) != "value":
		flag = "--value-column"
	case r.Base64 == KeepBase64:
		flag = "--base64 keep"
	default:
		return nil
	}
	return fmt.Errorf("%s %w, whose format is %s: omit it", flag, ErrInapplicable, format)
}

// noteUnusedLeaseTTL warns after a file without entries of etcd, in case the user expects all keys to expire.
func (r *reader) noteUnusedLeaseTTL(format Format) {
	if r.LeaseTTL != nil && *r.LeaseTTL != 0 && format != Etcd && !r.hasEtcdRows {
		r.note("--lease-ttl has no effect, because the input is not from etcd: for an expiry, give the rows a ttl")
	}
}
