package admin

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// spaceUsage sums sorted keys by prefix. The keys of a prefix arrive together, so its sum is complete at the first
// key without it. The sums are thus exact for any number of prefixes, and only the largest stay in memory.
// The exported fields are the output in JSON.
type spaceUsage struct {
	// root begins all keys.
	root         string
	separators   []string
	depth, limit int

	// open has the prefixes of the last key, the shortest first.
	open []prefixUsage
	// flat is the current group of keys without a separator. It may be empty.
	flat prefixUsage

	// Prefixes has at most limit rows, the largest first. Other has the keys that are in none of them.
	Prefixes []prefixUsage `json:"prefixes"`
	Other    amount        `json:"other"`
	Total    amount        `json:"total"`
}

type amount struct {
	Keys  int   `json:"keys"`
	Bytes int64 `json:"bytes"`
}

func (a *amount) count(key measuredKey) {
	a.Keys++
	a.Bytes += key.bytes
}

// prefixUsage is one row. In JSON, its name is in Prefix if it is text, and otherwise in PrefixBase64.
type prefixUsage struct {
	name         string
	Prefix       *string `json:"prefix,omitempty"`
	PrefixBase64 []byte  `json:"prefix_base64,omitempty"`
	Database     int     `json:"db"`
	// Depth is 1 for a row that is part of no other.
	Depth int `json:"depth"`
	// NoSeparator is set if the row counts only the keys that have no separator after the root.
	NoSeparator bool `json:"no_separator,omitempty"`
	amount
}

func (u *spaceUsage) add(key measuredKey) {
	u.Total.count(key)
	u.closeUntil(key)
	for len(u.open) < u.depth {
		end := u.nextPrefixEnd(key.name)
		if end < 0 {
			break
		}
		u.open = append(u.open, prefixUsage{name: key.name[:end], Database: key.database, Depth: len(u.open) + 1})
	}
	for i := range u.open {
		u.open[i].count(key)
	}
	if len(u.open) == 0 {
		u.addFlat(key)
	}
}

// closeUntil ranks the open prefixes that a key does not have.
func (u *spaceUsage) closeUntil(key measuredKey) {
	for i, row := range slices.Backward(u.open) {
		if row.Database == key.database && strings.HasPrefix(key.name, row.name) {
			return
		}
		u.rank(row)
		u.open = u.open[:i]
	}
}

// nextPrefixEnd returns the length of a key's next prefix after the open ones, or -1 if it has none.
func (u *spaceUsage) nextPrefixEnd(name string) int {
	start := len(u.root)
	if len(u.open) > 0 {
		start = len(u.open[len(u.open)-1].name)
	}
	end := -1
	for _, separator := range u.separators {
		if i := strings.Index(name[start:], separator); i >= 0 {
			end = start + i + len(separator)
			name = name[:end] // another separator counts only if it ends earlier
		}
	}
	return end
}

// addFlat counts a key without a separator. For example, img001 and img002 form the group img00.
func (u *spaceUsage) addFlat(key measuredKey) {
	common := 0
	for common < len(u.flat.name) {
		_, width := utf8.DecodeRuneInString(u.flat.name[common:])
		if !strings.HasPrefix(key.name, u.flat.name[:common+width]) {
			break
		}
		common += width
	}
	if common > len(u.root) && key.database == u.flat.Database {
		u.flat.name = u.flat.name[:common]
	} else {
		u.rank(u.flat)
		u.flat = prefixUsage{name: key.name, Database: key.database, Depth: 1, NoSeparator: true}
	}
	u.flat.count(key)
}

// rank keeps a complete row if it is among the largest. A prefix always ranks ahead of its parts.
func (u *spaceUsage) rank(row prefixUsage) {
	if row.Keys == 0 {
		return
	}
	row.Prefix, row.PrefixBase64 = api.Text([]byte(row.name))
	u.Prefixes = insertTop(u.Prefixes, row, u.limit, func(a, b prefixUsage) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Database, b.Database), cmp.Compare(a.name, b.name))
	})
}

// finish completes the exported fields after the last key.
func (u *spaceUsage) finish() {
	u.closeUntil(measuredKey{})
	u.rank(u.flat)
	u.Other = u.Total
	for _, row := range u.Prefixes {
		if row.Depth == 1 {
			u.Other.Keys -= row.Keys
			u.Other.Bytes -= row.Bytes
		}
	}
}
