package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// firstFormat is the format of a directory until its cluster uses protocol 2. From then on,
// the format is the protocol version.
const firstFormat = 1

// convertedFile exists on every node of a cluster that began with release 0.0.1. It is no
// field of the identity, because earlier releases drop fields that they do not know.
const convertedFile = "clusterkit-converted"

// Read returns the identity in a directory, or the zero value if it has no node yet. It writes
// nothing, and refuses a format that this program does not know.
func Read(path string) (Identity, error) {
	d := Dir{Path: path}
	name := d.identityFile()
	data, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Stat(d.RaftDir()); err == nil {
			return Identity{}, fault.DataDir("%q has a Raft log but no clusterkit.json: restore that file, or start with an empty directory", path)
		}
		return Identity{}, nil
	}
	if err != nil {
		return Identity{}, fault.DataDir("%q cannot be read: %w: name another directory or give this user access", name, err)
	}
	data = bytes.TrimPrefix(data, []byte("\ufeff")) // some editors add a byte order mark
	// The format comes first, because another one may have other fields.
	var head struct {
		Format json.RawMessage `json:"format"`
	}
	if json.Unmarshal(data, &head) == nil {
		if err := checkFormat(name, head.Format); err != nil {
			return Identity{}, err
		}
	}
	var id Identity
	if err := json.Unmarshal(data, &id); err != nil {
		return Identity{}, fault.DataDir("%q is damaged: %w: restore it, or start with an empty directory", name, err)
	}
	if err := protocol.CheckData(id.Protocol); err != nil {
		return Identity{}, fault.DataDir("%q: %w", path, err)
	}
	if id.Store == "" {
		return Identity{}, fault.DataDir("%q contains no store ID: restore it, or start with an empty directory", name)
	}
	return id, nil
}

func checkFormat(file string, named json.RawMessage) error {
	var format int
	switch {
	case json.Unmarshal(named, &format) != nil || format < firstFormat:
		return fault.DataDir("%q has the unknown format %.40q: start the program that wrote it, or restore the file", file, named)
	case format > protocol.Latest:
		return fault.DataDir("%q has format %d, and this program knows only formats up to %d: start the newer program that wrote it", file, format, protocol.Latest)
	default:
		return nil
	}
}

// IsProtocol0 reports whether release 0.0.1 has written this identity for a member of a
// cluster. Later releases name the same format, but also record the protocol and processes.
func (id *Identity) IsProtocol0() bool {
	return id.ClusterUUID != "" && id.Protocol == 0 && len(id.Processes) == 0
}

// Converted reports whether the node's cluster began with release 0.0.1.
func (d *Dir) Converted() bool { return d.converted.Load() }

func (d *Dir) loadConverted() error {
	_, err := os.Stat(filepath.Join(d.Path, convertedFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fault.DataDir("%w: give this user access", err)
	}
	d.converted.Store(err == nil || d.id.Load().IsProtocol0())
	return nil
}

// MarkConverted records that the node's cluster began with release 0.0.1.
func (d *Dir) MarkConverted() error {
	name := filepath.Join(d.Path, convertedFile)
	if err := durablefs.WriteFile(name, []byte("This cluster began with release 0.0.1. The node needs this file.\n")); err != nil {
		return fault.DataDir("%q cannot be written: %w: check free space and access", name, err)
	}
	d.converted.Store(true)
	return nil
}
