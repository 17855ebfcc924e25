package archive

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// set writes a key in each partition without a transaction.
func (m *model) set(value string) {
	for p := range m.logs {
		m.logs[p] = append(m.logs[p], api.Change{Key: []byte{byte('a' + p)}, Value: []byte(value)})
	}
}

// edit changes the manifest in the place, and returns it.
func (m *model) edit(change func(*Manifest)) Manifest {
	m.t.Helper()
	manifest, err := readManifest(m.t.Context(), m.place)
	if err != nil {
		m.t.Fatal(err)
	}
	change(&manifest)
	text, err := manifest.encode()
	if err := errors.Join(err, m.place.create(m.t.Context(), manifestName, writing(text))); err != nil {
		m.t.Fatal(err)
	}
	return manifest
}

// refuses demands that a backup fails, and that the place keeps its files.
func (m *model) refuses(why string) {
	m.t.Helper()
	before := m.files()
	if _, err := m.backup(time.Hour); err == nil || !strings.Contains(err.Error(), why) {
		m.t.Errorf("%v, want an error with %q", err, why)
	}
	if m.files() != before {
		m.t.Error("the place has changed")
	}
}

// files returns the names and the contents of all files in the place.
func (m *model) files() string {
	entries, err := os.ReadDir(string(m.place))
	if err != nil {
		m.t.Fatal(err)
	}
	var all strings.Builder
	for _, entry := range entries {
		content, err := os.ReadFile(m.path(entry.Name()))
		if err != nil {
			m.t.Fatal(err)
		}
		all.WriteString(entry.Name() + string(content))
	}
	return all.String()
}

func (m *model) path(name string) string { return filepath.Join(string(m.place), name) }

func (m *model) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func TestRepeatedBackupHasEveryEarlierWrite(t *testing.T) {
	for name, story := range map[string]func(*model){
		"it replaces the old partitions": func(m *model) {
			m.interrupt()
			m.set("a day later")
			m.finish(1)
		},
		"it replaces the old changes and users": func(m *model) {
			m.busy = true
			m.interrupt()
			manifest := m.edit(func(manifest *Manifest) { manifest.Users = &UsersFile{Name: "users-0.json"} })
			m.must(os.WriteFile(m.path("users-0.json"), nil, 0o600))
			if len(manifest.Unfinished.Changes) == 0 {
				m.t.Error("the interrupted backup has no changes")
			}
			m.finish(1)
		},
		"it replaces a backup that lacks only its end": func(m *model) {
			m.finish(0)
			m.edit(func(manifest *Manifest) {
				manifest.Unfinished = &Unfinished{Last: &manifest.Files[2], AtCut: true}
				manifest.Files = manifest.Files[:2]
			})
			m.set("a day later")
			m.finish(1)
		},
		"it does not continue what has ended at no moment": func(m *model) {
			m.finish(0)
			m.edit(func(manifest *Manifest) {
				manifest.Moment = time.Time{}
				manifest.Unfinished = &Unfinished{Last: &manifest.Files[2], AtCut: true}
				manifest.Files = manifest.Files[:2]
			})
			m.set("a day later")
			m.resume = true
			m.finish(1)
		},
		"it does not continue what lacks databases": func(m *model) {
			m.interrupt()
			m.edit(func(manifest *Manifest) {
				const name = "partition-0-20300102T030405.123456789.ndjson.zst"
				m.must(os.Rename(m.path(manifest.Files[0].Name), m.path(name)))
				manifest.Files[0].Name = name
			})
			m.set("a day later")
			m.resume = true
			m.finish(1)
		},
		"it does not continue without the files": func(m *model) {
			m.interrupt()
			m.edit(func(manifest *Manifest) { m.must(os.Remove(m.path(manifest.Files[0].Name))) })
			m.resume = true
			m.refuses("without --continue")
			m.resume = false
			m.finish(1)
		},
		"it keeps a complete backup": func(m *model) {
			m.finish(0)
			m.refuses("has a complete backup")
			m.resume = true
			m.refuses("has a complete backup")
		},
		"it keeps the backup of another cluster": func(m *model) {
			m.interrupt()
			m.edit(func(manifest *Manifest) { manifest.Cluster = "other" })
			m.refuses("another cluster")
		},
		"it keeps the old partitions if it gets no cut": func(m *model) {
			m.interrupt()
			m.fault = func(string) error { return api.ErrUnavailable }
			m.refuses("snapshot of one moment")
		},
		"it deletes only files of a backup": func(m *model) {
			m.interrupt()
			m.edit(func(manifest *Manifest) { manifest.Users = &UsersFile{Name: "../users-0.json"} })
			m.refuses("is not a file of a backup")
		},
		"it fails if its files vanish": func(m *model) {
			m.fault = func(string) error {
				if m.scans == modelPartitions {
					first, _ := filepath.Glob(m.path("partition-0-*"))
					for _, file := range first {
						_ = os.Remove(file) // the backup shows whether that has worked
					}
				}
				return nil
			}
			if _, err := m.backup(time.Hour); !errors.Is(err, os.ErrNotExist) {
				m.t.Error(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newModel(t, 1)
				m.resume = false
				story(m)
			})
		})
	}
}
