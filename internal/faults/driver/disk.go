package driver

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/faults/disk"
	"github.com/skshohagmiah/clusterkit/internal/faults/nemesis"
	"github.com/skshohagmiah/clusterkit/internal/localcluster"
)

// disk returns the disk of a node.
func (p *Processes) disk(node string) (*disk.Disk, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	d, ok := p.disks[node]
	if !ok {
		return nil, fmt.Errorf("%s has no disk of its own", node)
	}
	return d, nil
}

// CutPower kills nodes and discards the data on their disks that was not
// synced.
func (p *Processes) CutPower(ctx context.Context, nodes ...string) error {
	// Pause the nodes first, so that they cannot notice the failure of their
	// disks. After a real power cut they could not either.
	if err := p.Pause(nodes...); err != nil {
		return err
	}
	failed := p.eachDisk(nodes, func(d *disk.Disk) error { return d.Fail() })
	if err := errors.Join(failed, p.kill(ctx, nodes)); err != nil {
		return err
	}
	return p.eachDisk(nodes, func(d *disk.Disk) error { return remount(ctx, d) })
}

func (p *Processes) eachDisk(nodes []string, do func(*disk.Disk) error) error {
	return p.each(nodes, func(i int) error {
		d, err := p.disk(p.cluster.Nodes()[i].ID)
		if err != nil {
			return err
		}
		return do(d)
	})
}

// remount unmounts a disk and mounts it again, with the data that was synced.
func remount(ctx context.Context, d *disk.Disk) error {
	if err := d.Unmount(ctx); err != nil {
		return err
	}
	return d.Mount(ctx)
}

// Fill fills the disk of a node, but leaves the given number of bytes free.
func (p *Processes) Fill(node string, but int64) error {
	return p.eachDisk([]string{node}, func(d *disk.Disk) error { return d.Fill(but) })
}

// Free frees the space that Fill has taken.
func (p *Processes) Free(node string) error {
	return p.eachDisk([]string{node}, (*disk.Disk).Free)
}

// endsWithin is how soon a node must notice that its disk has failed, and stop.
const endsWithin = 20 * time.Second

// Break makes the disk of a node fail, and waits until the node stops.
func (p *Processes) Break(ctx context.Context, node string) error {
	ctx, cancel := context.WithTimeoutCause(ctx, endsWithin, fmt.Errorf("it took longer than %v", endsWithin))
	defer cancel()
	return p.each([]string{node}, func(i int) error {
		d, err := p.disk(node)
		if err != nil {
			return err
		}
		if err := d.Fail(); err != nil {
			return err
		}
		if err := p.cluster.AwaitEnd(ctx, i); err != nil {
			return errors.Join(err, p.cluster.Kill9(context.WithoutCancel(ctx), i))
		}
		return nil
	})
}

// Repair makes the disk of a node work again.
func (p *Processes) Repair(ctx context.Context, node string) error {
	return p.eachDisk([]string{node}, func(d *disk.Disk) error { return remount(ctx, d) })
}

// Wipe removes the data of a node.
func (p *Processes) Wipe(node string) error {
	return p.each([]string{node}, func(i int) error { return p.cluster.Wipe(i) })
}

// places has the files for each kind of data, in the data directory of a node.
var places = map[nemesis.Part]string{
	nemesis.Log:   "kv/log/*.wal",
	nemesis.Table: "kv/data/*.sst",
}

// Damage flips bits in the first half of a file. At the very end of a log,
// damage would look like a write that was interrupted.
func (p *Processes) Damage(node string, part nemesis.Part, random *rand.Rand) (string, error) {
	i, err := p.cluster.Index(node)
	if err != nil {
		return "", err
	}
	if part == nemesis.LogEnd {
		return p.loseLogEnd(i, random)
	}
	files, err := filepath.Glob(filepath.Join(p.cluster.Nodes()[i].DataDir, places[part]))
	if err != nil || len(files) == 0 {
		return "", errors.Join(err, nemesis.ErrNoPlace)
	}
	slices.Sort(files)
	file := files[0]
	content, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	end := len(content)
	for end > 0 && content[end-1] == 0 {
		end--
	}
	if end < smallest {
		return "", nemesis.ErrNoPlace
	}
	at := end/4 + random.IntN(end/4)
	for i := at; i < at+damaged; i++ {
		content[i] ^= byte(1 + random.IntN(255))
	}
	return fmt.Sprintf("%s of %s at %d", filepath.Base(file), node, at), os.WriteFile(file, content, 0o600)
}

// loseLogEnd overwrites the last few KB of a log with random bytes or with
// zeros.
func (p *Processes) loseLogEnd(i int, random *rand.Rand) (string, error) {
	lost := make([]byte, (1+random.IntN(mostLost))<<10)
	if random.IntN(2) == 0 {
		for i := range lost {
			lost[i] = byte(random.Uint32())
		}
	}
	where, err := p.cluster.OverwriteLogEnd(i, lost)
	if errors.Is(err, localcluster.ErrNoLog) {
		return "", nemesis.ErrNoPlace
	}
	return where, err
}

// mostLost is the maximum number of KB that a log loses.
const mostLost = 64

// Copy copies the data of a node, for Restore.
func (p *Processes) Copy(node string) error {
	return p.each([]string{node}, p.cluster.CopyData)
}

// Restore replaces the data of a node by the copy that Copy has made.
func (p *Processes) Restore(node string) error {
	return p.each([]string{node}, p.cluster.RestoreData)
}

// damaged is the number of bytes that Damage changes. smallest is the minimum
// size of a file that it changes.
const (
	damaged  = 16
	smallest = 1 << 10
)
