package clusterview

import (
	"os"
	"path/filepath"
	"strings"
	"unicode"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
)

// ProgramName returns the file name of this program, as a [ValidName].
func ProgramName() string {
	path, err := os.Executable()
	if err != nil {
		return "go-client"
	}
	return ValidName(filepath.Base(path))
}

// ValidName returns as much of a text as a header can carry and a node keeps.
func ValidName(text string) string {
	text = strings.Join(strings.FieldsFunc(text, unicode.IsControl), " ")
	text = text[:min(len(text), kvwire.MaxClientNameBytes)]
	return strings.TrimSpace(strings.ToValidUTF8(text, ""))
}
