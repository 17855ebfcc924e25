package archive

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client/clusterview"
)

const (
	// renewEvery lets two renewals fail before a lease ends.
	renewEvery = api.BackupLeaseTTL / 4
	// staleAfter is the age of the last cut at which a writer warns.
	staleAfter = MaxInterval + maxCutDelay
)

// lease tells the cluster that a backup has a live writer, and how old its last cut is. The destination
// could not do that without frequent requests.
type lease struct {
	cluster Cluster
	request api.BackupLease
	warn    func(message string)

	mu sync.Mutex
	// lastCut is a time of this machine.
	lastCut time.Time
}

func newLease(c Cluster, backup, writer string, to Place, warn func(string)) *lease {
	name := to.String()
	if _, isDirectory := to.(directory); isDirectory {
		name, _ = filepath.Abs(name) // it only labels a metric
	}
	return &lease{cluster: c, request: api.BackupLease{Backup: backup, Writer: writer, Destination: name}, warn: warn}
}

func (l *lease) setLastCut(age time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lastCut = time.Now().Add(-age)
}

func (l *lease) cutAge() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Since(l.lastCut)
}

// hold acquires the lease, and renews it until release is called.
func (l *lease) hold(ctx context.Context) (release func(), err error) {
	if err := l.acquire(ctx); err != nil {
		return nil, err
	}
	lasting := context.WithoutCancel(ctx) // the lease also covers the last cut
	renewing, stop := context.WithCancel(lasting)
	var renewer sync.WaitGroup
	renewer.Go(func() { l.renew(renewing) })
	return func() {
		stop()
		renewer.Wait()
		brief, cancel := context.WithTimeout(lasting, time.Second)
		defer cancel()
		l.request.Release = true
		_ = l.send(brief) // otherwise it expires
	}, nil
}

// acquire waits for as long as the lease of a crashed writer can last.
func (l *lease) acquire(ctx context.Context) error {
	deadline := time.Now().Add(api.BackupLeaseTTL + followEvery)
	for {
		err := l.send(ctx)
		if !errors.Is(err, api.ErrConflict) || clusterview.IsFinal(err) {
			return err
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%w: stop it, or choose another location than %s", errOtherWriter, l.request.Destination)
		}
		if err := sleep.For(ctx, followEvery); err != nil {
			return err
		}
	}
}

// renew ignores failures. The keeper reports those of the cluster, and the manifest decides between two writers.
func (l *lease) renew(ctx context.Context) {
	warnAt := l.cutAge() + staleAfter
	for sleep.For(ctx, renewEvery) == nil {
		_ = l.send(ctx)
		switch age := l.cutAge(); {
		case age < staleAfter:
			warnAt = staleAfter
		case age >= warnAt:
			l.warn(fmt.Sprintf("the backup has stored no cut for %v", age.Round(time.Second)))
			warnAt = 2 * age
		}
	}
}

func (l *lease) send(ctx context.Context) error {
	request := l.request
	request.CutAge = l.cutAge().Milliseconds()
	return l.cluster.Call(ctx, http.MethodPut, kvwire.PathBackupLease, request, nil)
}
