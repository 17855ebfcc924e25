package exchange

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
)

// This file has the columns that count in a dump with the types of Redis, such as pttl and index.
// In other files they are ordinary data, and are not imported.

// keyProperties are the fields that apply to a key of any type, and have more names in a dump.
var keyProperties = []field{expires, ttlSeconds, ttlMillis, database}

var (
	// numberOrDate matches the start of an expiry such as 5000, -1, 1.5 or 2030-01-01, but not "never".
	numberOrDate = regexp.MustCompile(`^-?\d`)
	wholeNumber  = regexp.MustCompile(`^\d+$`)
)

// isKeyProperty reports whether a cell has one of the keyProperties, with a value that Redis could have.
func (e extra) isKeyProperty() bool {
	if e.field == database {
		return wholeNumber.MatchString(e.word())
	}
	return slices.Contains(keyProperties, e.field) && numberOrDate.MatchString(e.word())
}

// plainEncodings are the words of a column encoding that leave the data as it is. Most are answers
// of OBJECT ENCODING, which says how Redis keeps a key in memory.
var plainEncodings = []string{
	"", "none", "plain", "text", "string", "ascii", "utf8", "json",
	"raw", "int", "embstr", "hashtable", "zipmap", "ziplist", "listpack", "listpackex",
	"linkedlist", "quicklist", "intset", "skiplist", "stream",
}

// translateDumpColumns rewrites the extras of a row as an export would have them. It returns an error
// if the data is encoded, because dumps differ in whether that includes keys and fields.
func (raw *rawRow) translateDumpColumns() error {
	kind := typesByName[plainName(cmp.Or(raw.fields.word(typeName), raw.typeCell().word()))]
	for i, e := range raw.extras {
		switch {
		case e.field == listIndex && kind == valuetype.List:
			raw.extras[i].field = offset
		case e.field == expires && e.word() == "-1": // EXPIRETIME answers -1 for no expiry
			raw.extras[i].value = nil
		case e.field == dataEncoding && !slices.Contains(plainEncodings, plainName(e.word())):
			return fmt.Errorf("encoding is %s, which does not say what is encoded: decode the data, or put base64 into "+
				"key_base64, value_base64 or elements_base64, and then remove encoding", bulk.Quote(e.word()))
		}
	}
	return nil
}
