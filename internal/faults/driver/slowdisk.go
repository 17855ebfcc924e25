package driver

import (
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/faults/filefault"
)

// noDelays returns why the disks of the nodes cannot be delayed, "" if they can.
func (p *Processes) noDelays() string {
	if !p.options.DelayableDisks {
		return "the nodes were started without DelayableDisks"
	}
	return filefault.Lacks()
}

// delayer returns the delayer of a node, and creates it if necessary.
func (p *Processes) delayer(node string) (*filefault.Delayer, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.delayers[node] == nil {
		d, err := filefault.NewDelayer()
		if err != nil {
			return nil, fmt.Errorf("prepare the disk of %s for delays: %w", node, err)
		}
		p.delayers[node] = d
	}
	return p.delayers[node], nil
}

// Delay delays each write and sync of a node's disk. It returns how many calls were delayed
// since the last Delay.
func (p *Processes) Delay(node string, by time.Duration) (delayed int64, err error) {
	d, err := p.delayer(node)
	if err != nil {
		return 0, err
	}
	return d.Set(by), nil
}
