package resp

import (
	"context"
	"fmt"
	"net"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/keyspace"
)

// Capacity has the figures for INFO. The service of package status implements it, and describes the methods.
type Capacity interface {
	Resources() api.Resources
	ClientRequests() uint64
	PartitionUsages(ctx context.Context, noForward bool) ([]api.PartitionState, error)
}

// section is a part of the response to INFO. Its fields are alternating names and values.
type section struct {
	name   string
	fields []any
}

// infoCommand implements INFO [section...]. A field that Redis has too has its name and its meaning.
// Unknown figures are left out.
func infoCommand(c *client, a args) (reply, error) {
	names := a[1:]
	var sections []section
	err := withView(c, func(ctx context.Context, _ Keyspace, v keyspace.View) error {
		sections = c.server.nodeSections(c.conn.LocalAddr())
		figures := c.server.opts.Capacity
		wantsData := wantsSection(names, "Keyspace") || wantsSection(names, "Partitions")
		// The figures would include the keys that a user with prefixes must not see.
		if figures == nil || !wantsData || len(v.Prefixes) > 0 {
			return nil
		}
		if partitions, err := figures.PartitionUsages(ctx, v.Local); err == nil { // else the node has no map yet
			sections = append(sections, dataSections(c, partitions)...)
		}
		return nil
	})
	var b strings.Builder
	for _, s := range sections {
		if !wantsSection(names, s.name) {
			continue
		}
		if b.Len() > 0 {
			b.WriteString("\r\n")
		}
		fmt.Fprintf(&b, "# %s\r\n", s.name)
		for field := range slices.Chunk(s.fields, 2) {
			fmt.Fprintf(&b, "%s:%s\r\n", field[0], oneLine.Replace(fmt.Sprint(field[1])))
		}
	}
	return text(b.String()), err
}

// wantsSection reports whether the arguments of INFO ask for a section.
func wantsSection(names args, section string) bool {
	for _, name := range names {
		if command.Is(name, section) || command.Is(name, "DEFAULT") || command.Is(name, "ALL") || command.Is(name, "EVERYTHING") {
			return true
		}
	}
	return len(names) == 0
}

var oneLine = strings.NewReplacer("\r", " ", "\n", " ")

// nodeSections describes this node. local is the address to which the client has connected.
func (s *Server) nodeSections(local net.Addr) []section {
	s.mu.Lock()
	clients := len(s.clients)
	connections := s.nextID
	s.mu.Unlock()
	server := []any{
		"redis_version", version,
		"redis_mode", "cluster",
		"os", runtime.GOOS,
		"arch_bits", strconv.IntSize,
		"process_id", os.Getpid(),
	}
	if addr, ok := local.(*net.TCPAddr); ok {
		server = append(server, "tcp_port", addr.Port)
	}
	server = append(server, "node", s.opts.Node)
	if m := s.opts.Map(); m != nil && m.Node(s.opts.Node) != nil {
		server = append(server, "zone", m.Node(s.opts.Node).Zone)
	}
	var memory []any
	persistence := []any{"loading", 0}
	stats := []any{"total_connections_received", connections}
	if s.opts.Capacity != nil {
		r := s.opts.Capacity.Resources()
		server = append(server,
			"kvnode_version", r.Version,
			"uptime_in_seconds", r.UptimeSeconds,
			"uptime_in_days", r.UptimeSeconds/(24*3600))
		memory = slices.Concat(sizeFields("used_memory", r.MemoryBytes), sizeFields("used_memory_rss", r.ResidentBytes))
		if r.MemoryLimitBytes > 0 {
			memory = append(memory, sizeFields("total_system_memory", r.MemoryLimitBytes)...)
		}
		if d := r.Disk; d != nil {
			persistence = slices.Concat(persistence,
				sizeFields("used_disk", d.UsedBytes),
				sizeFields("free_disk", d.FreeBytes),
				sizeFields("total_disk", d.TotalBytes))
		}
		stats = append(stats, "total_commands_processed", s.opts.Capacity.ClientRequests())
	}
	return []section{
		{"Server", server},
		{"Clients", []any{"connected_clients", clients, "maxclients", s.opts.MaxClients, "blocked_clients", s.blockedClients()}},
		{"Memory", slices.Concat(memory, sizeFields("maxmemory", 0), []any{"maxmemory_policy", "noeviction"})},
		{"Persistence", persistence},
		{"Stats", append(stats, "evicted_keys", 0)},
		{"Replication", []any{"role", "master"}},
		{"Cluster", []any{"cluster_enabled", 1}},
	}
}

// dataSections describes the partitions that the client sees. The totals are left out unless
// all are known.
func dataSections(c *client, partitions []api.PartitionState) []section {
	var total api.Usage
	var shares [api.Databases]api.Usage
	var each, databases []any
	unknown := 0
	for _, p := range partitions {
		if p.Usage == nil {
			each = append(each, p.Partition, "unknown")
			unknown++
			continue
		}
		total = total.Plus(*p.Usage)
		for i := range shares {
			shares[i] = shares[i].Plus(p.Usage.In(i))
		}
		each = append(each, p.Partition, fmt.Sprintf("keys=%d,expires=%d,bytes=%d", p.Usage.Keys, p.Usage.Expiring, p.Usage.Bytes))
	}
	summary := []any{"unknown_partitions", unknown}
	if unknown == 0 {
		summary = append(summary, sizeFields("data_bytes", total.Bytes)...)
	}
	for i, u := range shares {
		if unknown == 0 && u.Keys > 0 && c.checkDatabase(i) == nil { // Redis leaves out an empty database
			databases = append(databases, fmt.Sprint("db", i), fmt.Sprintf("keys=%d,expires=%d,avg_ttl=0", u.Keys, u.Expiring))
		}
	}
	if c.checkDatabase(kvwire.AllDatabases) != nil { // the figures of partitions include all databases
		return []section{{"Keyspace", databases}}
	}
	return []section{{"Partitions", append(summary, each...)}, {"Keyspace", databases}}
}

// sizeFields returns a field with a number of bytes, and one with the same size for people.
func sizeFields(name string, bytes int64) []any {
	human := fmt.Sprintf("%dB", bytes)
	size := float64(bytes)
	for _, unit := range "KMGTP" {
		size /= 1024
		if size >= 1 {
			human = fmt.Sprintf("%.2f%c", size, unit)
		}
	}
	return []any{name, bytes, name + "_human", human}
}
