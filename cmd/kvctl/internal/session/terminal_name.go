package session

import (
	"io"
	"strconv"
	"strings"
	"unicode"
)

// blankBraille is the Braille pattern without dots.
const blankBraille = '\u2800'

// PrintableName makes all characters of a key, a field or a member visible, if w is a terminal. cell is the
// name as a pipe gets it, which is plain or in the quotes of Go. The console follows the same rule.
func PrintableName(w io.Writer, cell string) string {
	if !IsTerminal(w) || !strings.ContainsFunc(cell, isInvisible) {
		return cell
	}
	if !strings.HasPrefix(cell, `"`) {
		cell = strconv.Quote(cell)
	}
	var shown strings.Builder
	for _, r := range cell {
		if isInvisible(r) {
			shown.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		} else {
			shown.WriteRune(r)
		}
	}
	return shown.String()
}

// isInvisible reports whether a reader cannot see r. Go counts some such characters as printable: the
// blank Braille pattern, and those default ignorable code points of Unicode that are letters or marks.
func isInvisible(r rune) bool {
	return !strconv.IsPrint(r) || r == blankBraille ||
		unicode.In(r, unicode.Other_Default_Ignorable_Code_Point, unicode.Variation_Selector)
}
