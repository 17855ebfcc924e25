package archive

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"github.com/skshohagmiah/clusterkit/internal/cli"
)

// section has the values by their keys in lower case. A key that is indented below s3 is "s3.KEY".
type section map[string]value

const defaultProfile = "default"

// profile is the part of AWS's files that AWS_PROFILE names.
type profile struct {
	name                value
	credentials, config section
	// all are the sections of the configuration file.
	all map[string]section
}

// readProfile returns an empty profile if the files or the sections do not exist.
func readProfile(getenv func(string) string, chosen value) (p profile, err error) {
	if p.all, err = readSections(getenv, "AWS_CONFIG_FILE", "config"); err != nil {
		return p, err
	}
	credentials, err := readSections(getenv, "AWS_SHARED_CREDENTIALS_FILE", "credentials")
	if err != nil {
		return p, err
	}
	p.name = chosen
	name := p.name.text
	p.credentials = credentials[name]
	if p.config = p.all["profile "+name]; p.config == nil {
		p.config = p.all[name]
	}
	return p, nil
}

// checkExists returns an error if the user has named a profile that no file has. Without it, the
// backup would go to another service, or with other credentials.
func (p profile) checkExists() error {
	if p.name.text == defaultProfile || p.credentials != nil || p.config != nil {
		return nil
	}
	return fmt.Errorf("%s is %q, and no readable file has this profile: correct the name, or check ~/.aws, AWS_CONFIG_FILE and AWS_SHARED_CREDENTIALS_FILE", p.name.source, p.name.text)
}

func (p profile) get(key string) value { return cmp.Or(p.credentials[key], p.config[key]) }

// endpoint returns the endpoint for S3, if the profile has one.
func (p profile) endpoint() (value, error) {
	name := p.get("services")
	services := p.all["services "+name.text]
	if name.text != "" && services == nil {
		return value{}, fmt.Errorf("%s names the section [services %s], which does not exist: correct the name", name.source, name.text)
	}
	return cmp.Or(services["s3.endpoint_url"], p.get("endpoint_url"), p.get("s3.endpoint_url")), nil
}

// readSections reads the file that the variable names, or else the one with this name in ~/.aws.
func readSections(getenv func(string) string, variable, name string) (sections map[string]section, err error) {
	path := getenv(variable)
	if home := cmp.Or(getenv("HOME"), getenv("USERPROFILE")); path == "" && home != "" {
		path = filepath.Join(home, ".aws", name)
	}
	text, err := cli.ReadSettings(path)
	if err == nil || isAbsent(err) {
		sections, err = parseSections(text, path)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w: correct the file, or name another one in %s", path, err, variable)
	}
	return sections, nil
}

// isAbsent reports whether there is no file for this user, as with HOME=/dev/null. Docker mounts a
// missing file as a directory.
func isAbsent(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.EISDIR)
}

var (
	comment    = regexp.MustCompile(`(^|\s)[#;].*`)
	assignment = regexp.MustCompile(`^(\w+)\s*[=:]?(.*)`)
	noQuotes   = strings.NewReplacer(`"`, "", "'", "")
)

// parseSections reads the format of AWS's files. As for AWS's tools, a line belongs to the key
// above it if it is indented further. It skips lines that it does not understand.
//
// The parsers of aws-sdk-go-v2 and gopkg.in/ini.v1 silently overlook the endpoint in some files
// that this one reads, which would send the backup to AWS. The SDK does so after a byte order mark.
func parseSections(text, path string) (map[string]section, error) {
	sections := map[string]section{}
	current, parent, parentIndent := section{}, "", 0
	for i, raw := range strings.Split(text, "\n") {
		line := strings.TrimSpace(comment.ReplaceAllString(raw, ""))
		if rest, ok := strings.CutPrefix(line, "["); ok {
			name, _, closed := strings.Cut(rest, "]")
			if !closed {
				return nil, fmt.Errorf("line %d lacks its ]", i+1)
			}
			name = strings.Join(strings.Fields(noQuotes.Replace(name)), " ")
			if sections[name] == nil {
				sections[name] = section{}
			}
			current, parent = sections[name], ""
		} else if parts := assignment.FindStringSubmatch(strings.ReplaceAll(line, "\u00a0", " ")); parts != nil {
			key, content := strings.ToLower(parts[1]), strings.Trim(parts[2], " \t\"'")
			switch indent := len(raw) - len(strings.TrimLeft(raw, " \t")); {
			case parent != "" && indent > parentIndent:
				key = parent + "." + key
			case content == "":
				parent, parentIndent = key, indent
			default:
				parent = ""
			}
			current[key] = valueOf(content, key+" in "+path)
		}
	}
	return sections, nil
}
