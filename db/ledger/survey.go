package ledger

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// surveyRest is how many times longer a survey sleeps than it has read, up to [retryInterval].
const surveyRest = 32

// needsSurvey reports whether all the newest values were deleted, and the storage may have others.
func (p *partition) needsSurvey() bool { return p.fault == nil && p.Partial && len(p.values) <= 1 }

func (l *Ledger) wakeSurvey() {
	select {
	case l.surveyDue <- struct{}{}:
	default:
	}
}

// Survey reads the partitions that need new witnesses, until the context ends. The partitions take
// turns, so each soon has the witnesses of its first page.
func (l *Ledger) Survey(ctx context.Context) {
	for {
		select {
		case <-l.surveyDue:
		case <-ctx.Done():
			return
		}
		began := time.Now()
		rest := time.Duration(0)
		for p, cursor := range l.surveys() {
			if l.surveyPage(ctx, p, cursor) != nil {
				rest = retryInterval
			}
			l.wakeSurvey()
		}
		_ = sleep.For(ctx, min(rest+surveyRest*time.Since(began), retryInterval))
	}
}

// surveys begins the surveys that are due, and returns the cursors of all that are in progress.
func (l *Ledger) surveys() map[*partition]*appdata.Extent {
	l.mu.Lock()
	defer l.mu.Unlock()
	cursors := map[*partition]*appdata.Extent{}
	for _, p := range l.partitions {
		if p.cursor == nil && p.needsSurvey() {
			p.cursor = new(appdata.Extent)
			p.Partial = false // until the record overflows again
		}
		if p.cursor != nil {
			cursors[p] = p.cursor
		}
	}
	return cursors
}

func (l *Ledger) surveyPage(ctx context.Context, p *partition, cursor *appdata.Extent) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	observed := appdata.Storage{ReadFunc: l.read}
	page, err := observed.Read(ctx, p.id, cursor.Next(appdata.BatchBytes), func(appdata.Item) {})
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	*cursor = page
	if page.Items == 0 {
		p.cursor = nil
	}
	return nil
}
