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
	"strings"
	"sync"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/cmd/internal/setting"
	"github.com/skshohagmiah/clusterkit/internal/identity"
)

// literalsFile is the file in the data directory with the digests of the literals that the
// node keeps, one in each line. It is written once, and is empty for most nodes. A node
// without it has only run with releases that did not understand comments.
const literalsFile = "literal-settings"

// literals decides which settings keep their comments and quotes as part of the value. A node
// that was created with such a value would lose its data or its cluster without it.
type literals struct {
	dir string
	// node is nil if the directory has no node yet.
	node *storedNode
	// unreadable is the error from reading the literalsFile.
	unreadable error

	mu sync.Mutex
	// recorded is set once digests is final.
	recorded bool
	digests  []string
	// kept has a warning for each setting whose literal is in use.
	kept map[string]string
}

// storedNode is a part of clusterkit.json.
type storedNode struct {
	ID     string            `json:"node_id"`
	Config clusterkit.Config `json:"config"`
}

func loadLiterals(dir string) *literals {
	l := &literals{dir: dir, kept: map[string]string{}}
	if name := filepath.Join(dir, "clusterkit.json"); exists(name) {
		// The library reports a file that cannot be used.
		b, _ := os.ReadFile(name)
		l.node = new(storedNode)
		_ = json.Unmarshal(b, l.node)
	}
	b, err := os.ReadFile(filepath.Join(dir, literalsFile))
	l.recorded, l.digests = err == nil, strings.Fields(string(b))
	if !errors.Is(err, fs.ErrNotExist) {
		l.unreadable = err
	}
	return l
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// findLiterals returns the literals of the node in either reading of DATA_DIR.
func findLiterals(dataDir setting.Reading) *literals {
	meant := loadLiterals(cmp.Or(dataDir.Value, defaults().DataDir))
	if dataDir.Literal == "" || dataDir.Literal == dataDir.Value {
		return meant
	}
	literal := loadLiterals(dataDir.Literal)
	if literal.node == nil || !literal.recorded && meant.recorded && meant.node != nil && meant.node.ID == literal.node.ID {
		return meant
	}
	return literal
}

// choose returns the value of a setting for this node, and a warning if that is the literal.
func (l *literals) choose(name string, r setting.Reading) (value, warning string, err error) {
	parts := l.atStake(name, r)
	if len(parts) == 0 {
		return r.Value, "", r.Err
	}
	if l.unreadable != nil {
		return "", "", fmt.Errorf("%w: give this user access", l.unreadable)
	}
	keep := name == "DATA_DIR" // the node in that directory is proof enough
	for _, part := range parts {
		// A slow hash, because the part may be a weak token.
		digest, err := pbkdf2.Key(sha256.New, part, []byte("kvnode literal "+name), 100_000, sha256.Size)
		if err != nil {
			return "", "", err
		}
		keep = l.admit(hex.EncodeToString(digest)) || keep
	}
	if !keep {
		return r.Value, "", r.Err
	}
	return r.Literal, literalWarning(name, r), nil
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
	depends := r.Err != nil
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

// admit reports whether the node keeps the literal with this digest. Until the digests are
// recorded, it keeps all.
func (l *literals) admit(digest string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.recorded {
		l.digests = append(l.digests, digest)
	}
	return slices.Contains(l.digests, digest)
}

// record makes sure that no comment that is written from now on becomes part of a value.
func (l *literals) record() error {
	l.mu.Lock()
	done, content := l.recorded, strings.Join(l.digests, "\n")
	l.recorded = true
	l.mu.Unlock()
	if done {
		return nil
	}
	// Rename, because not every file system of a data directory has links.
	return createFile(filepath.Join(l.dir, literalsFile), content, os.Rename)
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
	const kept = "an earlier release took a comment, quotes or invisible characters for part of the value, and this node keeps"
	if name == tokenSetting {
		return "JOIN_TOKEN or the content of JOIN_TOKEN_FILE: " + kept + " that token, which may be easy to guess. " +
			"Deleting only the comment cuts the node off. Replace the token with NEW from kvctl token create: " +
			"set OLD,NEW on all nodes, then NEW,OLD, then NEW, where OLD is the whole present text (see docs/upgrade.md)"
	}
	warning := fmt.Sprintf("%s: %s it. To confirm the value, set it to %s with the quotes (a shell and systemd need a second pair around them)", name, kept, setting.Quote(r.Literal))
	if r.Value != "" && (name == "DATA_DIR" || name == "JOIN_TOKEN_FILE") {
		warning += fmt.Sprintf("; or stop the node and rename that path to %q", r.Value)
	}
	return warning
}
