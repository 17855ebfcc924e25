package archive

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// This file defines the format of a continuous backup. Its files are those of an unfinished full backup:
// snapshots of partitions, and changes. An index lists them in order, together with the cuts.

const (
	// pageEntries is how many entries of the index the manifest collects before they move to a page.
	pageEntries = 64
	// maxPageBytes is far more than these entries take.
	maxPageBytes = 8 << 20
)

// Continuous is the part of a [Manifest] that describes a continuous backup.
type Continuous struct {
	// ID names the backup, and Writer the process that has last claimed it.
	ID     string `json:"id"`
	Writer string `json:"writer"`
	// RetainSeconds is the retention. It is stored, so that a restart without the flag does not shorten it.
	RetainSeconds int64 `json:"retain_seconds"`
	// Generations are ordered oldest first. All but the last are complete.
	Generations []generation `json:"generations"`
	// Recent has the entries after the last page of the last generation.
	Recent []entry `json:"recent,omitempty"`
	// LastCut is the moment of the last cut, or zero.
	LastCut time.Time `json:"last_cut,omitzero"`
	// Progress is needed only by the writer.
	Progress progress `json:"progress"`
}

// generation is a folder with one full backup, and with all that was written until the next one began.
// The moments from Complete on need no earlier generation.
type generation struct {
	Folder string    `json:"folder"`
	Began  time.Time `json:"began"`
	// Complete is the first cut after the snapshots of all partitions, or zero.
	Complete time.Time `json:"complete,omitzero"`
	// LastPage is zero until the generation has a page.
	LastPage pageFile `json:"last_page,omitzero"`
}

// progress is what a writer needs to continue after another one.
type progress struct {
	// Logs has the position through which the files have the changes of each partition. It is zero if
	// the partition needs a snapshot before the next cut.
	Logs []api.LogPosition `json:"logs"`
	// Due are the partitions that have no snapshot in the last generation yet.
	Due []int `json:"due,omitempty"`
	// Changed is set if changes were stored since the last cut, and Lost if some were missed.
	Changed bool `json:"changed,omitempty"`
	Lost    bool `json:"lost,omitempty"`
	// Stopped is set if the writer was stopped, so that the lack of a new cut does not mean an idle cluster.
	Stopped bool `json:"stopped,omitempty"`
	// Users is the name of the current file with users, if any.
	Users string `json:"users,omitempty"`
	// Expired are the folders that the retention has dropped, and that may not be deleted yet.
	Expired []string `json:"expired,omitempty"`
}

// entry is a step in the index. It has at most one file, and may end with a cut.
type entry struct {
	Changes  *File     `json:"changes,omitempty"`
	Snapshot *snapshot `json:"snapshot,omitempty"`
	// Users replaces the previous users. Without a name, the following cuts have none.
	Users *UsersFile `json:"users,omitempty"`

	// Cut is the moment at which the store had what the files up to here describe.
	Cut time.Time `json:"cut,omitzero"`
	// Idle is set if no key has changed since the previous cut.
	Idle bool `json:"idle,omitempty"`
	// Gap is set if the previous cut is long ago, or if changes since then were missed.
	Gap bool `json:"gap,omitempty"`
}

// snapshot replaces the previous snapshot of its partition.
type snapshot struct {
	File
	Partition int `json:"partition"`
	// Overlap is the number of files with changes that were written while the snapshot was read. They
	// precede it in the index, and apply to it like those that follow.
	Overlap int `json:"overlap,omitempty"`
}

// page is a part of the index. Pages never change, and each has the checksum of the previous one.
type page struct {
	Previous pageFile `json:"previous,omitzero"`
	Entries  []entry  `json:"entries"`
}

// pageFile describes the file of a [page].
type pageFile struct {
	Name   string `json:"name"`
	SHA256 string `json:"sha256"`
}

// folderName matches the folders of generations. The retention deletes them with all their files.
var folderName = regexp.MustCompile(`^\d{8}T\d{6}Z-[A-Z2-7]{8}$`)

// check returns an error unless a writer can rely on the description.
func (c *Continuous) check(partitions int) error {
	if c.ID == "" || c.RetainSeconds <= 0 || len(c.Generations) == 0 {
		return fmt.Errorf("it has the ID %q, a retention of %d seconds, and %d generations", c.ID, c.RetainSeconds, len(c.Generations))
	}
	isUnknown := func(p int) bool { return p < 0 || p >= partitions }
	if len(c.Progress.Logs) != partitions || slices.ContainsFunc(c.Progress.Due, isUnknown) {
		return fmt.Errorf(`"progress" does not fit %d partitions`, partitions)
	}
	for _, folder := range slices.Concat(foldersOf(c.Generations), c.Progress.Expired) {
		if !folderName.MatchString(folder) {
			return fmt.Errorf("%q is not a folder of a backup", folder)
		}
	}
	return nil
}

func foldersOf(generations []generation) (folders []string) {
	for _, g := range generations {
		folders = append(folders, g.Folder)
	}
	return folders
}

func (c *Continuous) lastGeneration() *generation { return &c.Generations[len(c.Generations)-1] }

// generationFor returns the index of the last generation that was complete at a time, or -1.
func (c *Continuous) generationFor(t time.Time) int {
	for i, g := range slices.Backward(c.Generations) {
		if !g.Complete.IsZero() && !g.Complete.After(t) {
			return i
		}
	}
	return -1
}

// entries reads the index of a generation.
func (c *Continuous) entries(ctx context.Context, from Place, generation int) ([]entry, error) {
	entries, err := readPages(ctx, from, c.Generations[generation].LastPage)
	if generation == len(c.Generations)-1 {
		entries = append(entries, c.Recent...)
	}
	return entries, err
}

// readPages returns the entries of a page and of all pages before it, oldest first.
func readPages(ctx context.Context, from Place, last pageFile) ([]entry, error) {
	var pages [][]entry
	for f := last; f.Name != ""; {
		var p page
		if err := readJSON(ctx, from, f.Name, f.SHA256, maxPageBytes, &p); err != nil {
			return nil, err
		}
		pages = append(pages, p.Entries)
		f = p.Previous
	}
	slices.Reverse(pages)
	return slices.Concat(pages...), nil
}

// closePage moves the recent entries to a new page.
func (c *Continuous) closePage(ctx context.Context, to Place) error {
	g := c.lastGeneration()
	content, err := json.Marshal(page{Previous: g.LastPage, Entries: c.Recent})
	if err != nil {
		return err
	}
	sum := checksum(content)
	f := pageFile{Name: g.Folder + "/index-" + sum[:16] + ".json", SHA256: sum}
	if err := to.create(ctx, f.Name, writing(content)); err != nil {
		return err
	}
	g.LastPage = f
	c.Recent = nil
	return nil
}

// FormatMoment formats the time of a cut, so that --until selects exactly this cut.
func FormatMoment(t time.Time) string { return t.Local().Format("2006-01-02T15:04:05.000Z07:00") }
