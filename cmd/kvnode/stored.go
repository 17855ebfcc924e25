package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/cli"
)

// This file compares the settings with the node that is stored in DATA_DIR. A node that reads a
// setting differently than before could start empty in another directory, or with another token.

// storedNode is a part of clusterkit.json.
type storedNode struct {
	ID          string `json:"node_id"`
	ClusterUUID string `json:"cluster_uuid"`
	Founder     bool   `json:"founder"`
	Protocol    int    `json:"protocol"`
	// Config is that of the cluster when the node created or joined it.
	Config clusterkit.Config `json:"config"`
}

// readStoredNode returns nil if the directory has no node.
func readStoredNode(dir string) *storedNode {
	name := filepath.Join(dir, "clusterkit.json")
	if dir == "" || !exists(name) {
		return nil
	}
	// The library reports a file that cannot be used.
	node := new(storedNode)
	text, _ := cli.ReadSettings(name)
	_ = json.Unmarshal([]byte(text), node)
	return node
}

// locateData returns an error that names the node's directory if DATA_DIR does not select it beyond doubt.
func locateData(dataDir cli.Reading) error {
	if dataDir.Err == nil && dataDir.Literal == dataDir.Value {
		return nil
	}
	inLiteral := readStoredNode(dataDir.Literal) != nil
	inValue := dataDir.Value != dataDir.Literal && readStoredNode(dataDir.Value) != nil
	switch {
	case inLiteral && inValue:
		return fmt.Errorf("DATA_DIR: the value is ambiguous, and both %q and %q contain a node: choose one with --data-dir", dataDir.Value, dataDir.Literal)
	case inLiteral:
		return fmt.Errorf("DATA_DIR: the value is ambiguous, and the node's data is in %q: pass that path as --data-dir, or rename the directory", dataDir.Literal)
	case inValue && dataDir.Err != nil:
		return fmt.Errorf("DATA_DIR: %w. The node's data is in %q, so set DATA_DIR to exactly that", dataDir.Err, dataDir.Value)
	default:
		return nil
	}
}

// errEarlyNode is the advice for a node that may depend on a [cli.Reading.Literal].
var errEarlyNode = errors.New("releases before 0.2.0 read comments and most quotes as part of a value, and this node has run with one. " +
	"Write the value that it has used in double quotes in CONFIG_FILE, without a comment (see docs/reference/old-releases.md)")

// checkEarlyRelease reports whether the node last ran with a release before 0.2.0, which did not
// understand comments. It returns an error if a later release has kept a value of such a release.
func checkEarlyRelease(dir string, node *storedNode) (early bool, err error) {
	if node == nil || node.ClusterUUID == "" {
		return false, nil
	}
	// Releases 0.2.0 to 0.6.0 wrote this file. It has a line for its format, and one for each kept value.
	record := filepath.Join(dir, "literal-settings")
	text, err := cli.ReadSettings(record)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return node.Protocol < 2, nil
	case err != nil:
		return false, fmt.Errorf("DATA_DIR: %w: give this user access", err)
	case len(strings.Fields(text)) > 1:
		return true, fmt.Errorf("DATA_DIR: %w. Check JOIN_TOKEN, its file and ZONE, and then delete %s", errEarlyNode, record)
	default:
		return false, nil
	}
}

// valueOf returns the value of a setting, or an error if the node may have used another one.
func (c *config) valueOf(r cli.Reading) (string, error) {
	if c.early && r.Literal != r.Value {
		return "", fmt.Errorf("the value is ambiguous: %w", errEarlyNode)
	}
	return r.Value, r.Err
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
