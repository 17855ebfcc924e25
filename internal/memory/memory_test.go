package memory

import (
	"fmt"
	"testing"
	"testing/fstest"
)

const (
	mountOfVersion2 = "30 22 0:26 / /cg rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n"
	// The memory controller is in version 1, although version 2 is mounted too.
	mountsOfHybrid = "31 22 0:27 / /unified rw - cgroup2 cgroup2 rw\n32 22 0:28 / /cpu rw - cgroup cgroup rw,cpu\n33 22 0:29 / /cg rw - cgroup cgroup rw,memory\n"
	mountOfDocker  = "33 22 0:29 /docker/1 /cg ro master:9 - cgroup cgroup rw,memory\n"
	noLimit1       = "9223372036854771712\n"
	noLimit2       = "max\n"
)

func mib(n int64) string { return fmt.Sprintln(n << 20) }

// The machine has 16,000 MiB. files are those below the mount point /cg.
func TestBudgetFollowsTheCgroups(t *testing.T) {
	type files map[string]string
	type figures struct{ hard, usable, budget int64 }
	unlimited := figures{16000, 16000, 4000}
	const unit = "0::/db.slice/kv.service\n"
	for _, tc := range []struct {
		name, mounts, cgroup string
		files                files
		want                 figures
	}{
		{"no cgroups", "", "", nil, unlimited},
		{"no limit", mountOfVersion2, unit, files{"db.slice/kv.service/memory.max": noLimit2, "db.slice/kv.service/memory.high": noLimit2}, unlimited},
		{"more than the machine", mountOfVersion2, unit, files{"db.slice/kv.service/memory.max": mib(20000)}, unlimited},
		{"MemoryMax", mountOfVersion2, unit, files{"db.slice/kv.service/memory.max": mib(1000)}, figures{1000, 1000, 1000}},
		{"MemoryHigh", mountOfVersion2, unit, files{"db.slice/kv.service/memory.high": mib(800)}, figures{16000, 800, 800}},
		{
			"both", mountOfVersion2, unit,
			files{"db.slice/kv.service/memory.max": mib(1000), "db.slice/kv.service/memory.high": mib(800)}, figures{1000, 800, 800},
		},
		{"MemoryMax of a slice", mountOfVersion2, unit, files{"db.slice/memory.max": mib(2000), "db.slice/kv.service/memory.max": noLimit2}, figures{2000, 2000, 500}},
		{"MemoryHigh of a slice", mountOfVersion2, unit, files{"db.slice/memory.high": mib(2000), "db.slice/kv.service/cgroup.procs": ""}, figures{16000, 2000, 500}},
		{"a small slice", mountOfVersion2, unit, files{"db.slice/memory.max": mib(300), "db.slice/kv.service/cgroup.procs": ""}, figures{300, 300, 128}},
		{"a unit within its slice", mountOfVersion2, unit, files{"db.slice/memory.max": mib(2000), "db.slice/kv.service/memory.max": mib(1500)}, figures{1500, 1500, 1500}},
		{"a unit beyond its slice", mountOfVersion2, unit, files{"db.slice/memory.max": mib(2000), "db.slice/kv.service/memory.max": mib(3000)}, figures{2000, 2000, 500}},
		{
			"the subgroup of a unit", mountOfVersion2, "0::/libpod-1.scope/container\n",
			files{"libpod-1.scope/memory.max": mib(1000), "libpod-1.scope/container/memory.max": noLimit2}, figures{1000, 1000, 1000},
		},
		{
			"a unit with several subgroups", mountOfVersion2, "0::/all.service/a\n",
			files{"all.service/memory.max": mib(1000), "all.service/a/cgroup.procs": "", "all.service/b/cgroup.procs": ""}, figures{1000, 1000, 250},
		},
		{"a container with a namespace", mountOfVersion2, "0::/\n", files{"memory.max": mib(1000)}, figures{1000, 1000, 1000}},
		{"the subgroup of a container", mountOfVersion2, "0::/init\n", files{"memory.max": mib(1000), "init/cgroup.procs": ""}, figures{1000, 1000, 1000}},
		{"systemd in a container", mountOfVersion2, unit, files{"memory.max": mib(1000), "db.slice/kv.service/cgroup.procs": ""}, figures{1000, 1000, 250}},
		{"outside of the namespace", mountOfVersion2, "0::/../cg\n", files{"memory.max": mib(1000)}, unlimited},
		{
			"a pod with one container", mountOfVersion2, "0::/kubepods/pod1/kv\n",
			files{"kubepods/memory.max": mib(15000), "kubepods/pod1/memory.max": mib(2000), "kubepods/pod1/kv/memory.max": mib(2000)}, figures{2000, 2000, 2000},
		},
		{
			"a pod without limits", mountOfVersion2, "0::/kubepods/pod1/kv\n",
			files{"kubepods/memory.max": mib(12000), "kubepods/pod1/kv/memory.max": noLimit2}, figures{12000, 12000, 3000},
		},
		{"version 1 without a limit", mountsOfHybrid, "4:memory:/kv\n0::/\n", files{"kv/memory.limit_in_bytes": noLimit1}, unlimited},
		{"version 1", mountsOfHybrid, "0::/\n5:cpu:/\n4:memory:/kv\n", files{"kv/memory.limit_in_bytes": mib(1000)}, figures{1000, 1000, 1000}},
		{
			"a parent in version 1", mountsOfHybrid, "4:memory:/db/kv\n",
			files{"db/memory.limit_in_bytes": mib(2000), "db/kv/memory.limit_in_bytes": noLimit1}, figures{2000, 2000, 500},
		},
		{
			"a container in version 1", mountOfDocker, "4:memory:/docker/1\n",
			files{"memory.limit_in_bytes": mib(1000), "memory.stat": "cache 0\nhierarchical_memory_limit " + mib(1000)}, figures{1000, 1000, 1000},
		},
		{
			"its hidden parent", mountOfDocker, "4:memory:/docker/1\n",
			files{"memory.limit_in_bytes": noLimit1, "memory.stat": "cache 0\nhierarchical_memory_limit " + mib(2000)}, figures{2000, 2000, 500},
		},
		{"the mount of another container", mountOfDocker, "4:memory:/docker/12\n", files{"memory.limit_in_bytes": mib(1000), "2/cgroup.procs": ""}, unlimited},
		{
			"escapes in the mount", `33 22 0:29 /a\134x2db.scope /cg ro - cgroup cgroup rw,memory`, `4:memory:/a\x2db.scope`,
			files{"memory.limit_in_bytes": mib(1000)}, figures{1000, 1000, 1000},
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			root := fstest.MapFS{"proc/self/mountinfo": {Data: []byte(tc.mounts)}, "proc/self/cgroup": {Data: []byte(tc.cgroup)}}
			for name, content := range tc.files {
				root["cg/"+name] = &fstest.MapFile{Data: []byte(content)}
			}
			l := readLimits(root, 16000<<20)
			got := figures{l.Hard >> 20, l.Usable >> 20, int64(l.ProcessBudget()) >> 20}
			if got != tc.want || l.Contained() != (tc.want != unlimited) {
				t.Errorf("got %+v MiB, want %+v; contained: %v", got, tc.want, l.Contained())
			}
		})
	}
}
