package main

import (
	"cmp"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/spf13/pflag"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/durable"
	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/cli/notation"
	"github.com/skshohagmiah/clusterkit/internal/cli/setting"
)

// literalsFile is the file in the data directory with the digests of the literals that the
// node keeps, one in each line. Most nodes have none. A node without the file has only run
// with releases that did not understand comments.
const literalsFile = "literal-settings"

// syntax is a generation of the rules by which programs read settings.
type syntax int

const (
	// plainSyntax takes comments and most quotes for part of a value.
	plainSyntax syntax = iota
	// commentSyntax understands them, but has no escapes, and also reads 010 as 8.
	commentSyntax
	currentSyntax
)

// currentMark is the line of the literalsFile that shows that the node has run with currentSyntax.
const currentMark = "syntax-2"

// literals decides which settings keep the value that an earlier syntax gave them. A node
// that was created with such a value may lose its data or its cluster without it.
type literals struct {
	dir string
	// node is nil if the directory has no node yet.
	node *storedNode
	// unreadable is the error from reading the literalsFile.
	unreadable error

	mu sync.Mutex
	// ranWith is the latest syntax that the node has used. With currentSyntax, digests is final.
	ranWith syntax
	digests []string
	// kept has a warning for each setting whose literal is in use.
	kept map[string]string
}

// storedNode is a part of clusterkit.json.
type storedNode struct {
	ID          string `json:"node_id"`
	ClusterUUID string `json:"cluster_uuid"`
	Founder     bool   `json:"founder"`
	// Config is that of the cluster when the node created or joined it.
	Config clusterkit.Config `json:"config"`
}

func loadLiterals(dir string) *literals {
	l := &literals{dir: dir, kept: map[string]string{}}
	if name := filepath.Join(dir, "clusterkit.json"); exists(name) {
		// The library reports a file that cannot be used.
		b, _ := os.ReadFile(name)
		l.node = new(storedNode)
		_ = json.Unmarshal([]byte(setting.Text(b)), l.node)
	}
	b, err := os.ReadFile(filepath.Join(dir, literalsFile))
	if l.digests = strings.Fields(string(b)); slices.Contains(l.digests, currentMark) {
		l.ranWith = currentSyntax
	} else if err == nil {
		l.ranWith = commentSyntax
	}
	if !errors.Is(err, fs.ErrNotExist) {
		l.unreadable = err
	}
	return l
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// findLiterals returns the literals of the node in any reading of DATA_DIR.
func findLiterals(dataDir setting.Reading) *literals {
	meant := loadLiterals(cmp.Or(dataDir.Value, defaultDataDir))
	for _, dir := range []string{dataDir.Literal, dataDir.Escaped} {
		if dir == "" || dir == dataDir.Value {
			continue
		}
		literal := loadLiterals(dir)
		if literal.node != nil && (meant.node == nil || meant.node.ID != literal.node.ID || meant.ranWith <= literal.ranWith) {
			return literal
		}
	}
	return meant
}

// choose returns the value of a setting for this node, and a warning if that is a literal.
func (l *literals) choose(name string, r setting.Reading) (value, warning string, err error) {
	keep, err := l.keeps(name, plainSyntax, l.atStake(name, r)...)
	if err == nil && !keep && r.Escaped != "" {
		r.Literal = r.Escaped
		keep, err = l.keeps(name, commentSyntax, l.atStake(name, r)...)
	}
	if err != nil {
		return "", "", err
	}
	if !keep {
		return r.Value, "", r.Err
	}
	return r.Literal, literalWarning(name, r), nil
}

// keeps reports whether the node has run with one of the parts of a literal. last is the
// latest syntax that gives this literal.
func (l *literals) keeps(name string, last syntax, parts ...string) (keep bool, err error) {
	for _, part := range parts {
		if l.unreadable != nil {
			return false, fmt.Errorf("%w: give this user access", l.unreadable)
		}
		// A slow hash, because the part may be a weak token.
		digest, err := pbkdf2.Key(sha256.New, part, []byte("kvnode literal "+name), 100_000, sha256.Size)
		if err != nil {
			return false, err
		}
		// For DATA_DIR, the node in that directory is proof enough.
		keep = l.admit(hex.EncodeToString(digest), last) || keep || name == "DATA_DIR"
	}
	return keep, nil
}

// keepOctal gives numbers with a leading zero their octal value, if the node has run with it.
func (l *literals) keepOctal(flags *pflag.FlagSet) (err error) {
	flags.Visit(func(f *pflag.Flag) {
		n, differs := notation.Octal(f)
		if err != nil || !differs || l.node == nil {
			return
		}
		name, octal := settingName(f.Name), strconv.FormatInt(n, 10)
		var keep bool
		if stored := l.node.Config.PartitionCount; name == "PARTITION_COUNT" && stored != 0 {
			keep = int64(stored) == n
		} else {
			keep, err = l.keeps(name, commentSyntax, octal)
		}
		if keep {
			l.warn(name, fmt.Sprintf("%[1]s: an earlier release read the leading zero as octal, and this node keeps the value %[2]s. A new node reads %[3]s: set %[1]s=%[2]s", name, octal, f.Value))
			err = f.Value.Set(octal)
		}
	})
	return err
}

// use is like choose, and records the warning.
func (l *literals) use(name string, r setting.Reading) (string, error) {
	value, warning, err := l.choose(name, r)
	l.warn(name, warning)
	return value, err
}

// atStake returns the parts of the literal that the node may depend on, and that the value
// lacks. Each token of a list is a part, so the list can change while a token is replaced.
func (l *literals) atStake(name string, r setting.Reading) []string {
	if l.node == nil || r.Err == nil && r.Literal == r.Value {
		return nil
	}
	depends := r.Err != nil || r.Literal == r.Escaped
	switch name {
	case tokenSetting:
		if identity.CheckTokens(r.Literal) != nil {
			return nil // no node has started with it
		}
		meant := splitTokens(r.Value)
		return slices.DeleteFunc(splitTokens(r.Literal), func(token string) bool { return slices.Contains(meant, token) })
	case "DATA_DIR":
		depends = r.Literal == l.dir
	case "JOIN_TOKEN_FILE", "TLS_CERT_FILE", "TLS_KEY_FILE":
		depends = exists(r.Literal)
	case "CLUSTER_NAME":
		depends = r.Literal == l.node.Config.ClusterName
	case "ZONE":
		depends = true
	}
	if !depends {
		return nil
	}
	return []string{r.Literal}
}

func splitTokens(list string) (tokens []string) {
	for token := range strings.SplitSeq(list, ",") {
		tokens = append(tokens, strings.TrimSpace(token))
	}
	return tokens
}

// admit reports whether the node keeps the literal with this digest. It keeps all until it
// has run with a later syntax than last.
func (l *literals) admit(digest string, last syntax) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ranWith <= last {
		l.digests = append(l.digests, digest)
	}
	return slices.Contains(l.digests, digest)
}

// record makes sure that all text that is written from now on is read with currentSyntax.
func (l *literals) record() error {
	l.mu.Lock()
	done, content := l.ranWith == currentSyntax, currentMark+"\n"+strings.Join(l.digests, "\n")
	l.ranWith = currentSyntax
	l.mu.Unlock()
	if done {
		return nil
	}
	// Rename, because not every file system of a data directory has links.
	return saveFile(filepath.Join(l.dir, literalsFile), content, durable.ReplaceFile)
}

// warn sets the warning about a setting. "" removes it.
func (l *literals) warn(name, warning string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.kept[name] = warning; warning == "" {
		delete(l.kept, name)
	}
}

func (l *literals) warning(name string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.kept[name]
}

func (l *literals) warnings() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Sorted(maps.Values(l.kept))
}

func literalWarning(name string, r setting.Reading) string {
	const kept = "an earlier release took a comment, quotes, escapes or invisible characters for part of the value, and this node keeps"
	if name == tokenSetting {
		return "JOIN_TOKEN or the content of JOIN_TOKEN_FILE: " + kept + " that token, which may be easy to guess. " +
			"Deleting only the comment cuts the node off. Replace the token with NEW from kvctl token create: " +
			"set OLD,NEW on all nodes, then NEW,OLD, then NEW, where OLD is the whole present text (see docs/reference/old-releases.md)"
	}
	warning := fmt.Sprintf("%s: %s it. To confirm the value, set it to %s with the quotes (a shell and systemd need a second pair around them)", name, kept, setting.Quote(r.Literal))
	if r.Value != "" && (name == "DATA_DIR" || name == "JOIN_TOKEN_FILE") {
		warning += fmt.Sprintf("; or stop the node and rename that path to %q", r.Value)
	}
	return warning
}
