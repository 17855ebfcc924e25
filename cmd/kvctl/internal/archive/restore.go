package archive

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Restored says what a restore has done.
type Restored struct {
	// Written keys were stored. Kept existed already, and Expired had expired.
	Written, Kept, Expired int
	// Users were created. KeptUsers existed already.
	Users, KeptUsers int
}

func (r *Restored) addKeys(n bulk.Counts) {
	r.Written += n[bulk.Created]
	r.Kept += n[bulk.Unchanged] + n[bulk.Kept] + n[bulk.Locked]
	r.Expired += n[bulk.Expired]
}

// RestoreOptions are the options of [Restore].
type RestoreOptions struct {
	// Keys, if it has a prefix, restores only these keys of one database. It excludes Users and TokensAbove.
	Keys bulk.Selection
	// Until selects the last cut of a continuous backup that is not after it. Zero selects the last of all.
	Until time.Time
	// Continue accepts a cluster that has keys.
	Continue bool
	// AllowPartial accepts a backup that fails [Manifest.CheckWhole], and a prefix whose timers are skipped.
	// With Continue, it also accepts keys that have other values than in the backup. For a DB, it
	// skips the keys that do not fit.
	AllowPartial bool
	// Users also creates the users of the backup.
	Users bool
	// TokensAbove is a token that those of all future locks must exceed, or 0.
	TokensAbove uint64
	// Announce receives the moment that is restored from a continuous backup.
	Announce func(moment time.Time)
	// Warn receives what the restore leaves to the operator.
	Warn func(message string)
}

// Restore writes a backup into a cluster. It first verifies the backup. It refuses a cluster that
// has keys, unless it continues an earlier restore or restores a prefix. It never overwrites a key or a user.
func Restore(ctx context.Context, c Cluster, from Place, o RestoreOptions) (done Restored, err error) {
	backup, err := openContents(ctx, from, o.Until, o.Keys.Prefix)
	if err != nil {
		return done, err
	}
	defer backup.close()
	rerun := "rerun the command"
	if backup.Continuous != nil {
		if o.Continue && o.Until.IsZero() {
			return done, fmt.Errorf("--continue needs --until with an absolute time, because the last cut may change: "+
				"use the moment that an interrupted restore has printed, or %s for the last cut", FormatMoment(backup.Moment))
		}
		o.Announce(backup.Moment)
		warnOfAge(backup, o)
		rerun += " for the same moment (--until " + FormatMoment(backup.Moment) + ")"
	}
	if err := verifyFor(ctx, c, backup, o); err != nil {
		return done, err
	}
	m := backup.Manifest
	if o.Users && m.Users == nil {
		return done, fmt.Errorf("%s has no users, because it was made without --users: omit --users, and create them with kvctl user create", from)
	}
	cluster, err := bulk.Connect(ctx, c.Client)
	if err != nil {
		return done, err
	}
	cluster.DB = c.DB
	if err := checkTarget(ctx, cluster, o); err != nil {
		return done, err
	}
	records := backup.records(ctx)
	if c.DB != nil {
		records = fittingDB(records)
	}
	if o.Keys.Prefix != "" {
		done, err = restorePrefix(ctx, cluster, records, o, rerun)
		if errors.Is(err, ErrNoMatch) && m.Continuous != nil {
			err = fmt.Errorf("%w. If they were already deleted at that moment, use --until with an earlier time", err)
		}
		return done, err
	}
	if o.Users {
		if done.Users, done.KeptUsers, err = restoreUsers(ctx, c, from, *m.Users, o.Warn); err != nil {
			return done, err
		}
	} else if m.Users != nil && m.Users.Count > 0 && c.DB == nil {
		o.Warn("the backup's users are not restored: to restore them, " + rerun + " with --users --continue")
	}
	if err := continueTokens(ctx, c, m, o); err != nil {
		return done, err
	}
	n, err := cluster.Write(ctx, records, bulk.WriteOptions{})
	done.addKeys(n)
	switch {
	case err != nil:
		o.Warn("the restore is incomplete: keep clients away from the cluster, and " + rerun + " with --continue")
	case n[bulk.Kept] > 0 && (!o.Continue || !o.AllowPartial):
		err = fmt.Errorf("%w: clients wrote keys of the backup, which keep their values (keys: %d). The other keys were restored. "+
			"Restore into an empty cluster that no client uses, or accept these values with --continue --allow-partial", bulk.ErrPartial, n[bulk.Kept])
	}
	return done, err
}

// usualCutAge is the longest time between two cuts at the default interval, in a healthy cluster.
const usualCutAge = 10 * time.Second

// warnOfAge warns if a moment of a continuous backup is earlier than the user would expect.
func warnOfAge(backup *contents, o RestoreOptions) {
	switch earlier := o.Until.Sub(backup.Moment); {
	case o.Until.IsZero() && backup.Continuous.endsBefore(time.Now()):
		o.Warn(fmt.Sprintf("that is the last cut, and it is %v old: the backup has no later write", time.Since(backup.Moment).Round(time.Second)))
	case earlier > usualCutAge:
		o.Warn(fmt.Sprintf("that is %v before --until: if keys were written in between, the restore lacks them", earlier.Round(time.Second)))
	}
}

// verifyFor verifies a backup, and returns an error if its restore would leave out data without permission.
func verifyFor(ctx context.Context, c Cluster, backup *contents, o RestoreOptions) error {
	var skipsTimers atomic.Bool
	var unfit, reserved keyTally
	err := backup.verify(ctx, o.Users, func(r bulk.Record) {
		switch {
		case o.Keys.Prefix != "" && !o.Keys.Has(r):
		case c.DB != nil && !r.FitsDB():
			unfit.add(r)
		case c.DB == nil && r.IsTimerState():
			reserved.add(r)
			if o.Keys.Prefix != "" && strings.HasPrefix(r.Key, api.TimerPrefix) {
				skipsTimers.Store(true)
			}
		}
	})
	if err != nil {
		return err
	}
	m := backup.Manifest
	if gaps := m.Gaps(); gaps != "" {
		o.Warn(gaps)
	}
	for _, line := range m.Damage().Lines() {
		o.Warn("the backup omits data that was corrupted: " + line)
	}
	partial := errors.Join(m.CheckWhole(), unfit.err("a DB cannot hold collections, keys with a TTL, or keys outside database 0"))
	if m.DB {
		partial = errors.Join(partial, reserved.err("the store reserves some keys of this DB for object timers, and may skip them"))
	}
	switch {
	case partial != nil && o.AllowPartial:
		o.Warn(partial.Error())
	case partial != nil:
		return fmt.Errorf("%w. Nothing was restored: use another backup, or add --allow-partial", partial)
	case skipsTimers.Load() && !o.AllowPartial:
		return fmt.Errorf("%w: the prefix includes object timers, which cannot be restored because they may have fired since the backup. "+
			"Nothing was restored: add --allow-partial to restore the other keys", bulk.ErrPartial)
	}
	return nil
}

// checkTarget returns an error if the cluster must be empty, and is not.
func checkTarget(ctx context.Context, cluster *bulk.Cluster, o RestoreOptions) error {
	if o.Continue || o.Keys.Prefix != "" {
		return nil
	}
	keys, err := cluster.FirstKeys(ctx, "")
	if len(keys) > 0 {
		return fmt.Errorf("the cluster has keys, such as %v: restore into an empty one; to continue a restore that was interrupted, use --continue, which keeps all keys that exist; to bring back deleted keys, use --prefix", keys[0])
	}
	return err
}
