package dnscache

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// A node keeps its cache in its data directory, so that it can restart during an outage of DNS.
// The file is only a hint. A node works without it, and earlier releases ignore it.

const (
	fileName     = "clusterkit-dns.json"
	saveInterval = time.Second
)

// savedName is the entry of one host name in the file.
type savedName struct {
	Addrs []string `json:"addrs"`
	// Local is the IP address from which the node has last connected to the name, or "".
	Local string `json:"local,omitempty"`
}

// Open is like [New], and starts with the names that [Cache.KeepSaved] has written to a directory.
//
// It skips the names that were saved on a machine with another IP address. In a copy of a cluster,
// the same names mean other hosts, and the saved addresses would lead to the original cluster.
func Open(network Network, dir string, log *slog.Logger) *Cache {
	c := New(network, log)
	var names map[string]savedName
	data, err := os.ReadFile(filepath.Join(dir, fileName))
	if err != nil || json.Unmarshal(data, &names) != nil {
		return c
	}
	for host, saved := range names {
		if !saved.isValid() {
			continue
		}
		// A name of this machine itself may never have been dialed.
		if saved.Local != "" && c.isOwn(saved.Local) || saved.Local == "" && slices.ContainsFunc(saved.Addrs, c.isOwn) {
			c.names[host] = &entry{addrs: saved.Addrs, local: saved.Local, usedAt: time.Now()}
		}
	}
	return c
}

func (s savedName) isValid() bool {
	isMalformed := func(ip string) bool {
		_, err := netip.ParseAddr(ip)
		return err != nil
	}
	return len(s.Addrs) > 0 && !slices.ContainsFunc(s.Addrs, isMalformed) && (s.Local == "" || !isMalformed(s.Local))
}

// isOwn reports whether an IP address belongs to this machine.
func (c *Cache) isOwn(ip string) bool {
	probe, err := c.network.Listen("tcp", net.JoinHostPort(ip, "0"))
	if err == nil {
		_ = probe.Close()
	}
	return err == nil
}

// KeepSaved writes the cache to a directory whenever it has changed, until the context ends. It
// writes no file while there are no names.
func (c *Cache) KeepSaved(ctx context.Context, dir string) {
	var written []byte
	for c != nil && ctx.Err() == nil {
		_ = sleep.For(ctx, saveInterval) // one more write follows the end of the context
		content := c.encode()
		if content == nil || bytes.Equal(content, written) {
			continue
		}
		err := durablefs.ReplaceFile(filepath.Join(dir, fileName), func(w io.Writer) error {
			_, err := w.Write(content)
			return err
		})
		if err != nil {
			c.log.Debug("cannot save the DNS answers for the next start", "error", err)
			continue
		}
		written = content
	}
}

// encode returns the content of the file, or nil if no name has an address.
func (c *Cache) encode() []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	names := map[string]savedName{}
	for host, e := range c.names {
		if e.addrs != nil {
			// Name servers rotate their answers, which must not count as a change.
			names[host] = savedName{Addrs: slices.Sorted(slices.Values(e.addrs)), Local: e.local}
		}
	}
	if len(names) == 0 {
		return nil
	}
	content, _ := json.Marshal(names) // strings always encode
	return append(content, '\n')
}

// RemoveFile removes the saved cache from a directory, if it is there.
func RemoveFile(dir string) error {
	if err := os.Remove(filepath.Join(dir, fileName)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
