package cli

import (
	"errors"
	"path/filepath"
	"regexp"
	"strings"
)

var (
	// remote matches gs://x, s3:/x and host:/x; mistyped schemes; and user@host:x. It does not
	// match a name with a time of day, such as db@2026-01-31T12:00.
	remote = regexp.MustCompile(`(?i)^[^/\\]*:[/\\]` +
		`|^(s3a?|gc?s|az|b2|r2|arn|https?|s?ftp|ssh|nfs|smb|file)(:|;?//)` +
		`|^[\w.-]+@([\w.-]*[a-z]:|[\w.-]+:(\D|$)|\d+(\.\d+){3}:)`)
	variable = regexp.MustCompile(`^\$[A-Za-z_]|\$[{(][A-Za-z_]`)
)

// ErrRemote is returned for a path that seems to name a file on another machine.
var ErrRemote = errors.New("it looks like a URL or a remote path: use a local path, with ./ before it if this is its name")

// CheckPath returns an error if a path was probably not meant as the name of a local file.
func CheckPath(path string) error {
	switch path = strings.TrimSpace(path); {
	case strings.HasPrefix(path, "~"):
		return errors.New("only a shell expands ~: write the full path")
	case variable.MatchString(path):
		return errors.New("only a shell expands variables: write the full path")
	case remote.MatchString(path) && filepath.VolumeName(path) == "":
		return ErrRemote
	}
	return nil
}
