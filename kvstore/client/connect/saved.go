package connect

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/skshohagmiah/clusterkit/internal/cli"
)

// saved is what kvctl login remembers.
type saved struct {
	Endpoints []string `json:"endpoints"`
	Token     string   `json:"token"`
}

// Save remembers the endpoints and the token of a user for later commands.
func (e Environment) Save(endpoints []string, token string) error {
	b, err := json.Marshal(saved{endpoints, token})
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(e.file()), 0o700); err != nil {
		return err
	}
	return os.WriteFile(e.file(), b, 0o600)
}

// Forget undoes Save.
func (e Environment) Forget() error {
	if err := os.Remove(e.file()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// load returns what Save has written, or the zero value. The error is for a damaged file,
// which counts as none.
func (e Environment) load() (s saved, damage error) {
	content, err := os.ReadFile(e.file())
	if err != nil {
		return s, nil //nolint:nilerr // a user without a readable file has not logged in
	}
	text, damage := cli.DecodeText(content)
	if damage == nil {
		damage = json.Unmarshal(text, &s)
	}
	return s, damage
}

func (e Environment) file() string {
	dir := e.Getenv("XDG_CONFIG_HOME")
	if dir == "" {
		dir = filepath.Join(e.Getenv("HOME"), ".config")
	}
	return filepath.Join(dir, "clusterkit", "login.json")
}
