package transfer

import (
	"context"
	"fmt"
	"iter"
	"net/http"
	"strings"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/archive"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// quarantineSource is the [exportSource] of kvctl quarantine export.
//
// It reads the replicas twice. The first pass finds the columns of the export, and the transactions that
// had committed in one partition but not yet reached another.
type quarantineSource struct {
	exporter *exporter
	// ids and changed are the flags.
	ids     []string
	changed bool

	cluster  archive.Cluster
	clock    *bulk.Cluster
	replicas []api.QuarantinedReplica

	hasDatabases, hasCollections bool
	transactions                 *unfinishedTransactions
}

// itemID identifies a key, or a page of the collection at that key.
type itemID struct {
	database         int
	key              string
	generation, page uint64
}

func itemIDOf(c api.Change) itemID {
	id := itemID{database: c.Database, key: string(c.Key)}
	if c.Piece != nil {
		id.generation = c.Piece.Generation
		id.page = c.Piece.Number
	}
	return id
}

func (s *quarantineSource) open(ctx context.Context, c archive.Cluster) (_ exportSource, err error) {
	s.cluster = c
	if s.clock, err = s.exporter.connectBulk(ctx, c.Client); err != nil {
		return nil, err
	}
	if s.replicas, err = selectQuarantined(ctx, c, s.ids); err != nil {
		return nil, err
	}
	if len(s.replicas) == 0 { // an empty export must not replace an earlier one
		return nil, api.Errorf(api.CodeNotFound, "no replica is in quarantine")
	}
	s.transactions = newUnfinishedTransactions()
	for _, r := range s.replicas {
		if err := s.inspect(ctx, r); err != nil {
			return nil, fmt.Errorf("%w. To export other replicas, select them with --id", err)
		}
	}
	for _, r := range s.replicas {
		s.findColumns(s.transactions.committedWrites(r))
		if count := s.transactions.undecided(r); count > 0 {
			s.exporter.undecided += count
			s.exporter.warn(fmt.Sprintf("%s: the export omits transactions of unknown outcome (%d). "+
				"Another replica may have the outcome: export without --id, while all nodes are up", r.ID, count))
		}
	}
	return s, nil
}

// reportGap warns of missing data. The export continues, and fails at its end.
func (s *quarantineSource) reportGap(message string) {
	s.exporter.notes++
	s.exporter.warn(message)
}

// inspect is the first pass over a replica.
func (s *quarantineSource) inspect(ctx context.Context, r api.QuarantinedReplica) error {
	for page, err := range s.pages(ctx, r) {
		if err != nil {
			return err
		}
		if page.Incomplete {
			s.reportGap(r.ID + " is corrupt: it lacks keys whose names are unknown, and other values may be outdated")
		}
		s.findColumns(page.Items)
		s.transactions.add(r, page)
	}
	return nil
}

func (s *quarantineSource) selects(c api.Change) bool {
	return !c.Deleted && strings.HasPrefix(string(c.Key), s.exporter.prefix)
}

func (s *quarantineSource) findColumns(items []api.Change) {
	for _, item := range items {
		if !s.selects(item) {
			continue
		}
		s.hasDatabases = s.hasDatabases || item.Database != 0
		s.hasCollections = s.hasCollections || item.Piece != nil
	}
}

func (s *quarantineSource) pages(ctx context.Context, r api.QuarantinedReplica) iter.Seq2[api.QuarantinePage, error] {
	return func(yield func(api.QuarantinePage, error) bool) {
		for cursor := int64(0); ; {
			query := fmt.Sprintf("?%s=%d&%s=%t", kvwire.QueryCursor, cursor, kvwire.QueryChanged, s.changed)
			var page api.QuarantinePage
			if err := s.cluster.Call(ctx, http.MethodGet, quarantinePath(r)+kvwire.QuarantineItems+query, nil, &page); err != nil {
				yield(api.QuarantinePage{}, fmt.Errorf("%s: %w", r.ID, err))
				return
			}
			if !yield(page, nil) || page.Next == 0 {
				return
			}
			cursor = page.Next
		}
	}
}

// records returns the keys of a replica as they are after its committed transactions.
func (s *quarantineSource) records(ctx context.Context, r api.QuarantinedReplica) bulk.Records {
	pending := map[itemID]api.Change{}
	for _, change := range s.transactions.committedWrites(r) {
		pending[itemIDOf(change)] = change
	}
	return func(yield func(bulk.Record, error) bool) {
		emit := func(c api.Change) bool {
			if !s.selects(c) {
				return true
			}
			return yield(bulk.RecordOf(c, s.clock.Now()))
		}
		for page, err := range s.pages(ctx, r) {
			if err != nil {
				yield(bulk.Record{}, err)
				return
			}
			for _, item := range page.Items {
				if _, outdated := pending[itemIDOf(item)]; !outdated && !emit(item) {
					return
				}
			}
		}
		for _, change := range pending {
			if !emit(change) {
				return
			}
		}
	}
}

func (s *quarantineSource) HasDatabases() bool { return s.hasDatabases }

func (s *quarantineSource) HasCollections(context.Context) (bool, error) {
	return s.hasCollections, nil
}

func (s *quarantineSource) Scan(ctx context.Context, use func(bulk.Record) error) error {
	for _, r := range s.replicas {
		for record, err := range bulk.Assemble(s.records(ctx, r)) {
			if err == nil {
				err = use(record)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *quarantineSource) Close() {}
