package campaign

import (
	"context"
	"fmt"

	"github.com/skshohagmiah/clusterkit/test/measure/check"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
	"github.com/skshohagmiah/clusterkit/test/measure/workload"
)

// planTransactions decides whether the recorded load has transactions, and whether backups
// are taken. It does not try a transaction, because a cluster that refuses all of them
// must fail.
func (r *Result) planTransactions(o Options, store target.Target) {
	switch {
	case !store.Supports(target.Transaction):
		r.NoTransactions = "the target " + o.Target + " has none"
	case o.Kvctl != "":
		r.Backups = &BackupSeries{Kvctl: o.Kvctl, Endpoints: o.Cluster.Endpoints, Dir: o.Dir}
	}
}

// backUp takes backups until the function that it returns is called. That function takes
// a last one, unless a backup with accounts has been checked.
func (r *Result) backUp(ctx context.Context) (finish func()) {
	if r.Backups == nil {
		return func() {}
	}
	running, stop := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		r.Backups.Run(running)
	}()
	return func() {
		stop()
		<-done
		if r.Backups.Banks == 0 {
			last, cancel := context.WithTimeout(ctx, verifyWithin)
			defer cancel()
			r.Backups.Take(last)
		}
	}
}

// transactionsSkipped returns what was not run, with the reason.
func (r *Result) transactionsSkipped() []string {
	switch {
	case r.NoTransactions != "":
		return []string{"transactions (" + r.NoTransactions + ")"}
	case r.Backups == nil:
		return []string{"backups (name the program with --kvctl)"}
	default:
		return nil
	}
}

// transactionChecks returns the checks of the banks. They fail if there was nothing to check.
func (r *Result) transactionChecks() []workload.Check {
	if r.NoTransactions != "" {
		return nil
	}
	v, b := r.Verdict, r.Backups
	totals := workload.Check{
		Label:  "bank totals",
		Name:   "transfers keep the total of each bank",
		Passed: v.Commits > 0 && v.Audits > 0 && v.Counts[check.Unbalanced] == 0,
		Detail: fmt.Sprintf("%d transactions committed; %d reads of all accounts, %d with a wrong total", v.Commits, v.Audits, v.Counts[check.Unbalanced]),
	}
	if b == nil {
		return []workload.Check{totals}
	}
	whole := workload.Check{
		Label:  "backup consistency",
		Name:   "no backup has half a transfer",
		Passed: b.Banks > 0 && len(b.Findings) == 0,
		Detail: fmt.Sprintf("%d backups with %d banks, %d wrong; %d more did not complete", b.Complete, b.Banks, len(b.Findings), b.Failed),
	}
	if len(b.Findings) > 0 {
		whole.Detail += "; " + b.Findings[0].String()
	} else if b.Banks == 0 && b.Failed > 0 {
		whole.Detail += ": " + b.LastFailure
	}
	return []workload.Check{totals, whole}
}
