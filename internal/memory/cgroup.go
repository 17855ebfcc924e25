package memory

import (
	"io/fs"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Linux limits memory by cgroups, which form a tree of directories. The limit of a group applies to
// all processes below it together. A file that cannot be read counts as no limit.

// cgroup has the limits of one group, in bytes. 0 means no limit.
type cgroup struct {
	// The kernel kills a process above hard, and throttles it above high.
	hard, high int64
	owner      owner
}

// cgroupsOf returns the group of this process, followed by the groups above it.
func cgroupsOf(root fs.FS) []cgroup {
	top, own, found := findCgroup(root)
	if !found {
		return nil
	}
	groups := []cgroup{readCgroup(root, own, ownGroup)}
	for dir := own; dir != top; {
		dir = path.Dir(dir)
		owner := sharedGroup
		if dir == path.Dir(own) && isWrapper(root, dir, top) {
			owner = ownGroup
		}
		groups = append(groups, readCgroup(root, dir, owner))
	}
	// A container does not see the groups above its own. Version 1 still reports their lowest limit.
	return append(groups, cgroup{hard: inheritedLimit(root, own), owner: sharedGroup})
}

// isWrapper reports whether a group is a container or a systemd unit that has put its processes
// into a single subgroup, as in "libpod-1.scope/container". A slice with a single unit is no
// wrapper, because other units can start in it later.
func isWrapper(root fs.FS, dir, top string) bool {
	if dir != top && !strings.HasSuffix(dir, ".scope") && !strings.HasSuffix(dir, ".service") {
		return false
	}
	entries, _ := fs.ReadDir(root, dir)
	subgroups := slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return !e.IsDir() })
	return len(subgroups) == 1
}

func readCgroup(root fs.FS, dir string, owner owner) cgroup {
	limit := func(file string) int64 { return parseLimit(readText(root, path.Join(dir, file))) }
	// Version 2 has memory.max and memory.high. Version 1 has only memory.limit_in_bytes.
	hard := lowest(limit("memory.max"), limit("memory.limit_in_bytes"))
	return cgroup{hard: hard, high: limit("memory.high"), owner: owner}
}

// inheritedLimit returns the lowest limit of a group of version 1 and all groups above it.
func inheritedLimit(root fs.FS, dir string) int64 {
	for line := range strings.Lines(readText(root, path.Join(dir, "memory.stat"))) {
		if value, ok := strings.CutPrefix(line, "hierarchical_memory_limit "); ok {
			return parseLimit(value)
		}
	}
	return 0
}

// parseLimit returns 0 for no limit. Version 2 writes that as "max", and version 1 as nearly 2^63.
func parseLimit(text string) int64 {
	limit, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if err != nil || limit > math.MaxInt64/2 {
		return 0
	}
	return limit
}

// findCgroup returns the directory of this process's group, and that of the highest group above it
// that is mounted.
func findCgroup(root fs.FS) (top, own string, found bool) {
	group, version1 := memoryGroup(readText(root, "proc/self/cgroup"))
	for line := range strings.Lines(readText(root, "proc/self/mountinfo")) {
		m, ok := parseMount(line)
		if !ok || !m.hasMemoryGroups(version1) {
			continue
		}
		below, inside := strings.CutPrefix(group+"/", strings.TrimSuffix(m.group, "/")+"/")
		if !inside || slices.Contains(strings.Split(below, "/"), "..") {
			continue // the process is outside of what this mount shows
		}
		dir := path.Join(m.dir, below)
		if _, err := fs.Stat(root, dir); err == nil {
			return m.dir, dir, true
		}
	}
	return "", "", false
}

// memoryGroup returns the group that limits the memory, from the text of /proc/self/cgroup. A line
// of version 1 is "4:memory:/group", and that of version 2 is "0::/group". If a machine has both,
// version 1 has the memory controller.
func memoryGroup(text string) (group string, version1 bool) {
	for line := range strings.SplitSeq(text, "\n") {
		fields := strings.SplitN(line, ":", 3)
		switch {
		case len(fields) < 3:
		case namesMemory(fields[1]):
			return fields[2], true
		case fields[0] == "0":
			group = fields[2]
		}
	}
	return group, false
}

// mount is a line of /proc/self/mountinfo, such as
//
//	35 31 0:32 /docker/1 /sys/fs/cgroup/memory rw master:9 - cgroup cgroup rw,memory
type mount struct {
	// group is the cgroup that appears at dir. dir has no leading slash, as package fs demands.
	group, dir          string
	fileSystem, options string
}

// unescape undoes the octal escapes in the paths of mountinfo.
var unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

func parseMount(line string) (mount, bool) {
	before, after, _ := strings.Cut(line, " - ")
	place, kind := strings.Fields(before), strings.Fields(after)
	if len(place) < 5 || len(kind) < 2 {
		return mount{}, false
	}
	return mount{
		group:      unescape.Replace(place[3]),
		dir:        path.Join(".", unescape.Replace(place[4])),
		fileSystem: kind[0],
		options:    kind[len(kind)-1],
	}, true
}

func (m mount) hasMemoryGroups(version1 bool) bool {
	if version1 {
		return m.fileSystem == "cgroup" && namesMemory(m.options)
	}
	return m.fileSystem == "cgroup2"
}

// namesMemory reports whether a list with commas has the memory controller.
func namesMemory(list string) bool { return slices.Contains(strings.Split(list, ","), "memory") }

// readText returns the content of a file, or "" if it cannot be read.
func readText(root fs.FS, name string) string {
	content, _ := fs.ReadFile(root, name)
	return string(content)
}
