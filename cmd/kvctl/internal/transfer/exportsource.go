package transfer

import (
	"context"
	"slices"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/archive"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
)

// exportSource has the keys of an export. It is a [archive.Copy], a [directScan] or a [quarantineSource].
type exportSource interface {
	// HasDatabases reports whether some keys may be outside database 0.
	HasDatabases() bool
	// HasCollections reports whether some keys may be collections. It may have to list all keys.
	HasCollections(ctx context.Context) (bool, error)
	// Scan calls use once for each string, for each part of a collection, and for each [bulk.Record.Note].
	Scan(ctx context.Context, use func(bulk.Record) error) error
	Close()
}

// openSource returns the keys of one moment, unless the user has allowed partial transactions.
func (ex *exporter) openSource(ctx context.Context, c archive.Cluster) (exportSource, error) {
	cluster, err := ex.connectBulk(ctx, c.Client)
	if err != nil {
		return nil, err
	}
	cluster.OutlastLarge = c.OutlastLarge
	keys := bulk.Selection{Database: kvwire.AllDatabases, Prefix: ex.prefix}
	if ex.Database.Given {
		keys.Database = ex.Database.Number
	}
	if ex.split {
		return newDirectScan(ctx, cluster, keys)
	}
	ex.report.begin("reading", 0)
	whole, err := archive.TakeCopy(ctx, c, cluster, archive.CopyOptions{Keys: keys, Advance: ex.report.advance, Warn: ex.warn})
	if err != nil {
		return nil, withSplitAdvice(err)
	}
	return whole, nil
}

func (ex *exporter) warn(message string) {
	ex.report.clear()
	ex.Environment().Warn(message)
}

// directScan reads one database after the other from the cluster. It needs neither a cut nor a copy.
type directScan struct {
	cluster   *bulk.Cluster
	prefix    string
	databases []int
}

// newDirectScan leaves out the databases that the user may not read, unless keys names one.
func newDirectScan(ctx context.Context, cluster *bulk.Cluster, keys bulk.Selection) (directScan, error) {
	databases, err := cluster.Databases(ctx, keys)
	return directScan{cluster: cluster, prefix: keys.Prefix, databases: databases}, err
}

func (s directScan) HasDatabases() bool {
	return slices.ContainsFunc(s.databases, func(n int) bool { return n != 0 })
}

func (s directScan) HasCollections(ctx context.Context) (bool, error) {
	for _, database := range s.databases {
		if found, err := s.cluster.AnyCollection(ctx, database, s.prefix); found || err != nil {
			return found, err
		}
	}
	return false, nil
}

func (s directScan) Scan(ctx context.Context, use func(bulk.Record) error) error {
	for _, database := range s.databases {
		if err := s.cluster.Scan(ctx, database, s.prefix, use); err != nil {
			return err
		}
	}
	return nil
}

func (s directScan) Close() {}
