package compare

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"

	"github.com/prometheus/procfs"
)

// describeMachine returns a line that names the CPU, and the disk that holds dir.
func describeMachine(dir string) string {
	return fmt.Sprintf("CPU: %s, %d cores for servers and clients together. Disk: %s.", cpuModel(), runtime.NumCPU(), describeDisk(dir))
}

var cpuModelLine = regexp.MustCompile(`model name\s*: (.+)`)

func cpuModel() string {
	if match := cpuModelLine.FindStringSubmatch(readIfPresent("/proc/cpuinfo")); match != nil {
		return match[1]
	}
	return runtime.GOARCH
}

// describeDisk returns the file system and the device of dir. It adds the model of the device,
// or the driver if a virtual disk has no model.
func describeDisk(dir string) string {
	mount := mountOf(dir)
	if mount == nil {
		return "unknown"
	}
	description := mount.FSType + " on " + mount.Source
	block := "/sys/dev/block/" + mount.MajorMinorVer
	if readIfPresent(block+"/partition") != "" {
		block += "/.."
	}
	if model := readIfPresent(block + "/device/model"); model != "" {
		return description + " (" + model + ")"
	}
	if driver, err := os.Readlink(block + "/device/driver"); err == nil {
		return description + " (" + filepath.Base(driver) + ")"
	}
	return description
}

// mountOf returns the innermost mount that contains dir, or nil if it is unknown.
func mountOf(dir string) *procfs.MountInfo {
	absolute, err1 := filepath.Abs(dir)
	path, err2 := filepath.EvalSymlinks(absolute)
	mounts, err3 := procfs.GetMounts()
	if cmp.Or(err1, err2, err3) != nil {
		return nil
	}
	var innermost *procfs.MountInfo
	for _, m := range mounts {
		contains := strings.HasPrefix(path+"/", strings.TrimSuffix(m.MountPoint, "/")+"/")
		if contains && (innermost == nil || len(m.MountPoint) >= len(innermost.MountPoint)) {
			innermost = m
		}
	}
	return innermost
}

// readIfPresent returns the trimmed text of a file, or "" if it cannot be read.
func readIfPresent(path string) string {
	text, _ := os.ReadFile(path)
	return strings.TrimSpace(string(text))
}
