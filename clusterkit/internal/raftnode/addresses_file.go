package raftnode

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/dnscache"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// AddressFile stores the addresses of all nodes for the next start, because a node has
// no map until it finds a leader. Raft's own configuration may have old addresses. It
// cannot be updated: hashicorp/raft v1.8.0 has a data race between a change of a peer's
// address and the goroutine that replicates to it.
type AddressFile struct {
	path string
	log  *slog.Logger
}

// addressFileState is the content of the file.
type addressFileState struct {
	Format  int            `json:"format"`
	Servers []Announcement `json:"servers"`
}

const addressFileFormat = 1

const fileName = "clusterkit-addresses.json"

// RemoveAddressFile removes the file from a data directory, if it is there, and the saved DNS answers too.
func RemoveAddressFile(dir string) error {
	if err := dnscache.RemoveFile(dir); err != nil {
		return err
	}
	if err := os.Remove(filepath.Join(dir, fileName)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// NewAddressFile returns the file in this data directory.
func NewAddressFile(dir string, log *slog.Logger) AddressFile {
	return AddressFile{path: filepath.Join(dir, fileName), log: log}
}

// Load returns the address of each server by its Raft ID. A damaged file is only
// logged, because the other nodes can still be found through JoinAddr.
func (f AddressFile) Load() map[string]string {
	data, err := os.ReadFile(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var addrs map[string]string
	if err == nil {
		addrs, err = decodeAddresses(data)
	}
	if err != nil {
		f.log.Warn("cannot read the saved addresses of the other nodes: set JoinAddr so that this node can find them", "file", f.path, "error", err)
	}
	return addrs
}

func decodeAddresses(data []byte) (map[string]string, error) {
	var s addressFileState
	if err := json.Unmarshal(data, &s); err != nil {
		return nil, err
	}
	if s.Format != addressFileFormat {
		return nil, fmt.Errorf("unknown format %d: this version supports format %d", s.Format, addressFileFormat)
	}
	addrs := make(map[string]string, len(s.Servers))
	for _, a := range s.Servers {
		if !a.IsUsable() {
			return nil, fmt.Errorf("invalid server %q with address %q", a.Server, a.RaftAddr)
		}
		addrs[a.Server] = a.RaftAddr
	}
	return addrs, nil
}

// Follow writes the addresses of each map in which they have changed, until the channel
// is closed.
func (f AddressFile) Follow(maps <-chan *topology.Map) {
	var written []Announcement
	for m := range maps {
		now := announcementsIn(m)
		if slices.Equal(now, written) {
			continue
		}
		if err := f.write(now); err != nil {
			f.log.Warn("cannot save the addresses of the other nodes for the next start", "error", err)
			continue
		}
		written = now
	}
}

func (f AddressFile) write(servers []Announcement) error {
	data, err := json.Marshal(addressFileState{Format: addressFileFormat, Servers: servers})
	if err != nil {
		return err
	}
	return durablefs.WriteFile(f.path, append(data, '\n'))
}

// announcementsIn returns the address of each node in the map.
func announcementsIn(m *topology.Map) []Announcement {
	var out []Announcement
	for i := range m.Nodes {
		out = append(out, addressOf(&m.Nodes[i]))
	}
	return out
}
