package admin

import (
	"archive/zip"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/diagnostic"
)

// ManifestName is the name of the file with the [Manifest].
const ManifestName = "manifest.json"

// Manifest says what a bundle has, and what it lacks.
type Manifest struct {
	Created time.Time `json:"created"`
	Kvctl   string    `json:"kvctl_version"`
	// LibraryOnly is set for an application without the store. It has no events, slow requests or clients.
	LibraryOnly bool `json:"library_only,omitempty"`
	// Complete is set if Missing is empty.
	Complete bool        `json:"complete"`
	Missing  []BundleGap `json:"missing"`
	Files    []string    `json:"files"`
}

// BundleGap is a file or a folder that is missing or incomplete.
type BundleGap struct {
	Path   string `json:"path"`
	Reason string `json:"reason"`
}

// archive is a zip file that is being written. It removes secrets and key names from all its content.
// It is safe for concurrent use.
type archive struct {
	redactor redactor

	mu       sync.Mutex
	zip      *zip.Writer
	manifest Manifest
	// err is the first error of a write.
	err error
}

func newArchive(w io.Writer, r redactor, libraryOnly bool) *archive {
	manifest := Manifest{Created: time.Now(), Kvctl: diagnostic.Version(), LibraryOnly: libraryOnly, Missing: []BundleGap{}}
	return &archive{redactor: r, zip: zip.NewWriter(w), manifest: manifest}
}

// add adds a file. [archive.close] returns the error.
func (a *archive) add(name string, content []byte) {
	content = a.redactor.redact(withoutKeyNames(name, content))
	a.mu.Lock()
	defer a.mu.Unlock()
	header := &zip.FileHeader{Name: name, Method: zip.Deflate, Modified: time.Now()}
	header.SetMode(0o600)
	file, err := a.zip.CreateHeader(header)
	if err == nil {
		_, err = file.Write(content)
	}
	a.err = cmp.Or(a.err, err)
	a.manifest.Files = append(a.manifest.Files, name)
}

func (a *archive) addGap(path string, reason error) {
	redacted := a.redactor.redact([]byte(reason.Error()))
	a.mu.Lock()
	defer a.mu.Unlock()
	a.manifest.Missing = append(a.manifest.Missing, BundleGap{Path: path, Reason: string(redacted)})
}

// close adds the manifest and ends the file. No other call may be running.
func (a *archive) close() (Manifest, error) {
	manifest := a.manifest
	manifest.Complete = len(manifest.Missing) == 0
	slices.Sort(manifest.Files)
	slices.SortFunc(manifest.Missing, func(a, b BundleGap) int { return cmp.Compare(a.Path, b.Path) })
	content, err := json.MarshalIndent(manifest, "", "  ")
	if err != nil {
		return Manifest{}, err
	}
	a.add(ManifestName, append(content, '\n'))
	return manifest, cmp.Or(a.err, a.zip.Close())
}

// nodeFolder returns the folder for the files of a node. It percent-encodes each byte that could have
// a meaning in a path, so an ID such as ".." stays below nodes/, and different IDs get different names.
func nodeFolder(id string) string {
	var name strings.Builder
	for i, b := range []byte(id) {
		isWord := 'a' <= b && b <= 'z' || 'A' <= b && b <= 'Z' || '0' <= b && b <= '9' || b == '-' || b == '_'
		isInnerDot := b == '.' && i > 0 && i < len(id)-1 && id[i-1] != '.'
		if isWord || isInnerDot {
			name.WriteByte(b)
		} else {
			fmt.Fprintf(&name, "%%%02X", b)
		}
	}
	return "nodes/" + cmp.Or(name.String(), "%") + "/"
}
