package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"runtime/debug"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/exchange"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// These limits make the garbage collector work harder when large values pass through. The higher one
// applies from the first value above a megabyte: the buffer of its row stays, and under the lower limit
// the collector might never rest.
const (
	importMemory      = 56 << 20
	largeImportMemory = 256 << 20
)

// urlStart also matches a mistyped URL, whose password must not be printed as a file name.
var urlStart = regexp.MustCompile(`(?i)^([a-z][a-z0-9+]+:/|rediss?(:|//))`)

func (k *kvctl) importCommand() *cobra.Command {
	im := &importer{kvctl: k, report: keyReport{to: k.Stderr}}
	cmd := &cobra.Command{
		Use:   "import FILE|-|redis://HOST",
		Short: "Import keys from CSV, JSON Lines, an etcd or Consul dump, or a Redis server",
		Long: `Import keys from CSV, JSON Lines, an etcd or Consul dump, or a running Redis server.
Use - to read standard input.

Each row needs a key and a value (key_base64 and value_base64 for binary data). To set an expiration,
add expires (such as 2030-01-31T12:00:00Z), ttl (seconds, or a duration such as 1h30m) or ttl_ms.
If a key appears more than once, the last row wins.

Hashes, lists, sets, sorted sets and streams use the kvctl export format, for example
{"key":"jobs","type":"list","elements":["a","b"]}. Each collection is imported atomically.
Other layouts also work, such as CSV with key,type,field,value. If kvctl cannot tell whether a
column contains Redis types, it stops and asks for --type-column.

A row can select its database with a db field. Redis databases keep their numbers, unless the URL
ends with a database number. --db sets the destination for a single database, or for rows without db.

Files are UTF-8, unless they have a byte order mark or --encoding names another encoding.

kvctl buffers the input in TMPDIR and validates all of it before writing. If the import would leave
out data, such as an oversized value or a consumer group, kvctl lists it and writes nothing.
--allow-partial imports the rest.

Without --overwrite, existing keys with a different value are kept, and the exit code is 3. To resume
an interrupted import, rerun the command. --timeout applies to each request.

Pass the Redis password in the URL or in REDISCLI_AUTH, and use rediss:// for TLS. If any hash
fields have a TTL, kvctl lists those keys, stops, and asks for --expiring-fields.`,
		Example: `  kvctl import people.csv
  kvctl import users.csv --key-column email --value-column name --dry-run
  etcdctl get --prefix '' -w json | kvctl import -
  consul kv export | kvctl import -
  kvctl import redis://localhost:6400`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 { // Named would print the argument, which may have a password
				return fmt.Errorf("there are %d sources: import one at a time (quote a name that contains spaces)", len(args))
			}
			return session.NotACommand(session.Named("FILE"))(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error { return im.run(cmd.Context(), args[0]) },
	}
	cmd.Flags().BoolVar(&im.overwrite, "overwrite", false, "overwrite keys that have a different value or expiration")
	cmd.Flags().BoolVar(&im.dryRun, "dry-run", false, "validate the input and compare it with the cluster, without writing")
	cmd.Flags().BoolVar(&im.allowPartial, "allow-partial", false, "import the rest if some data of the source cannot be imported (default: stop with an error)")
	cmd.Flags().BoolVar(&im.report.verbose, "verbose", false, "list every skipped or kept key instead of truncating the list")
	cmd.Flags().StringVar(&im.expiringFields, "expiring-fields", "", "Redis: keep (without the TTL) or drop hash fields that have a TTL (default: stop with an error)")
	im.file.register(cmd.Flags())
	return cmd
}

// importer is one run of kvctl import. It reads its source into a spool, and then writes the spool.
type importer struct {
	*kvctl
	file              fileFlags
	overwrite, dryRun bool
	allowPartial      bool
	expiringFields    string

	// connect is called as late as possible, so that a file can be checked without a cluster.
	connect func() (*bulk.Cluster, error)
	// interrupted returns an error after a signal.
	interrupted                      func() error
	spool                            bulk.Spool
	report                           keyReport
	rows, skipped, repeated, altered int
	// losesData is set if the cluster would lack something that the source has.
	losesData bool
	// hasLockKeys is set if a client could hold one of the keys as a lock.
	hasLockKeys bool
	// toWrite is the number of rows, in which all those of one collection count once.
	toWrite int
	// hasLargeValues is set after the first record with [bulk.Record.HasLargeValue].
	hasLargeValues bool
}

func (im *importer) run(ctx context.Context, source string) error {
	c, err := im.NewClient(im.Timeout)
	if err != nil {
		return err
	}
	defer c.Close()
	defer session.ConnectEarly(ctx, c)()
	defer im.spool.Close()
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1)) // -1 only reads the limit
	im.limitMemory(importMemory)
	im.interrupted = ctx.Err
	im.connect = sync.OnceValues(func() (*bulk.Cluster, error) { return im.connectBulk(ctx, c) })

	cluster, err := im.prepare(ctx, source)
	if errors.Is(err, session.ErrUsage) {
		return err
	} else if err != nil {
		im.report.finish()
		return fmt.Errorf("nothing was written: %w", session.OrInterrupted(ctx, err))
	}
	counts, err := im.write(ctx, cluster)
	im.report.finish()
	fmt.Fprintln(im.Stdout, im.summary(counts))
	switch {
	case errors.Is(err, api.ErrForbidden):
		return err
	case err != nil:
		return fmt.Errorf("the import is incomplete; rerun the command to continue: %w", session.OrInterrupted(ctx, err))
	case counts[bulk.Locked] > 0 && !im.allowPartial:
		return api.Errorf(api.CodeConditionFailed, "clients have locked %s during the import: rerun the command when the locks are free", session.CountOf(counts[bulk.Locked], "key"))
	case counts[bulk.Kept] > 0:
		return api.Errorf(api.CodeConditionFailed, "the cluster has a different value or expiration for %s: use --overwrite to replace it", session.CountOf(counts[bulk.Kept], "key"))
	}
	return nil
}

// limitMemory sets the limit of the garbage collector, unless the user has chosen one.
func (im *importer) limitMemory(bytes int64) {
	if im.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(bytes)
	}
}

// prepare fills the spool, and makes all checks that precede the first write.
func (im *importer) prepare(ctx context.Context, source string) (*bulk.Cluster, error) {
	read := im.readFile
	if urlStart.MatchString(source) {
		read = im.readRedis
	}
	im.report.begin("checking", 0)
	if err := read(ctx, source); err != nil {
		return nil, err
	}
	if err := im.checkCollections(ctx); err != nil {
		return nil, err
	}
	im.report.say("checked " + session.CountOf(im.rows+im.skipped, "row"))
	cluster, err := im.connect()
	if err == nil {
		err = im.checkComplete(ctx, cluster)
	}
	if err != nil || im.dryRun {
		return cluster, err
	}
	return cluster, cluster.CheckRights(ctx, im.spool.Latest(func(bulk.Record) {}))
}

var errPartial = errors.New("the import would leave out the data named above: use --allow-partial to import the rest")

// checkComplete returns an error if the import would lose data, unless the user allows that.
func (im *importer) checkComplete(ctx context.Context, cluster *bulk.Cluster) error {
	if im.allowPartial {
		return nil
	}
	if im.hasLockKeys {
		counts, err := cluster.Write(ctx, im.lockRecords, bulk.WriteOptions{DryRun: true, Done: func(r bulk.Record, o bulk.Outcome) {
			if o == bulk.Locked {
				im.report.name(outcomeTopics[o], r)
			}
		}})
		if err != nil {
			return err
		}
		im.losesData = im.losesData || counts[bulk.Locked] > 0
	}
	if im.losesData {
		return errPartial
	}
	return nil
}

// lockRecords yields the records whose keys a client could hold as locks.
func (im *importer) lockRecords(yield func(bulk.Record, error) bool) {
	for r, err := range im.spool.Latest(func(bulk.Record) {}) {
		if (err != nil || r.HasKeyOfLock()) && !yield(r, err) {
			return
		}
	}
}

// checkCollections returns an error unless the rows of each collection fit together.
func (im *importer) checkCollections(ctx context.Context) error {
	if !im.spool.HasCollections() {
		im.toWrite = im.rows
		return nil
	}
	var repeats bulk.Repeats
	for r, err := range im.spool.Latest(func(bulk.Record) { im.toWrite++ }) {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		if r.BeginsKey() {
			im.toWrite++
		}
		if r.Line == 0 { // the parts from Redis overlap, and are read at different times
			continue
		}
		if r.BeginsKey() && r.MixedExpiries {
			im.Alter(r, "with rows that differ in their expiry, so the last expiry counts for the whole key")
		}
		if repeats.FindsFirst(r) {
			im.Adapt(r, "with a field or a member that has several values, of which the last counts")
		}
	}
	return nil
}

func (im *importer) readFile(ctx context.Context, name string) error {
	options, err := im.file.options()
	if err != nil {
		return session.Usage(err)
	}
	if im.expiringFields != "" {
		return session.Usage(errors.New("--expiring-fields applies only to a running Redis: omit it"))
	}
	from := im.Stdin
	if name == "-" {
		name = "standard input"
	} else {
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		defer func() { _ = f.Close() }()
		if info, err := f.Stat(); err == nil && info.IsDir() {
			return fmt.Errorf("%s is a directory: specify a file, or use kvctl restore for a backup", session.Plain(name))
		}
		from = f
	}
	// Nothing can interrupt a read from an idle pipe, so a goroutine waits there in our place.
	in, out := io.Pipe()
	defer func() { _ = in.Close() }()
	defer context.AfterFunc(ctx, func() { out.CloseWithError(ctx.Err()) })()
	go func() {
		_, err := io.Copy(out, from)
		out.CloseWithError(err)
	}()
	err = exchange.Read(in, options, im)
	if errors.Is(err, exchange.ErrInapplicable) {
		return session.Usage(err)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", session.Plain(name), err)
	}
	return nil
}

func (im *importer) readRedis(ctx context.Context, url string) error {
	server, err := exchange.ParseRedis(url, im.Getenv("REDISCLI_AUTH"), im.Timeout)
	if err != nil {
		return session.Usage(err)
	}
	if im.file != (fileFlags{}) {
		return session.Usage(errors.New("flags that describe a file, such as --format, do not apply to Redis: omit them"))
	}
	server.ExpiringFields = exchange.ExpiringFields(strings.ToLower(im.expiringFields))
	if im.expiringFields != "" && server.ExpiringFields != exchange.KeepFields && server.ExpiringFields != exchange.DropFields {
		return session.Usage(fmt.Errorf("--expiring-fields is %q: use keep or drop", im.expiringFields))
	}
	server.OneDatabase = im.Database.Given
	cluster, err := im.connect()
	if err != nil {
		return err
	}
	if err := server.Read(ctx, cluster.Now, im); err != nil {
		return fmt.Errorf("%v: %w", server, err)
	}
	return nil
}

// Add implements [exchange.Sink], like the next five methods.
func (im *importer) Add(r bulk.Record) error {
	switch {
	case im.interrupted() != nil: // a reader may have held back many rows
		return im.interrupted()
	case im.Database.Given && r.Database != 0 && r.Line != 0:
		return fmt.Errorf("key %v: --db would merge the databases of this file: omit it, or export only one with --db", r)
	case im.Database.Given:
		r.Database = im.Database.Number
	case r.Database >= api.Databases && (!r.BeginsKey() || r.IsWithdrawal()):
		return nil
	case r.Database >= api.Databases:
		im.Skip(r, fmt.Sprintf("the cluster has no database %d: end the URL with /%[1]d, and choose another with --db", r.Database))
		return nil
	}
	if !im.hasLargeValues && r.HasLargeValue() {
		im.hasLargeValues = true
		im.limitMemory(largeImportMemory)
	}
	im.hasLockKeys = im.hasLockKeys || r.HasKeyOfLock()
	im.rows++
	im.report.advance()
	return im.spool.Add(r)
}

func (im *importer) Skip(r bulk.Record, reason string) {
	im.losesData = true
	im.skipped++
	im.report.advance()
	im.report.name("skipped, because "+reason, r)
}

func (im *importer) Alter(r bulk.Record, how string) {
	im.losesData = true
	im.Adapt(r, how)
}

func (im *importer) Omit(remark string) {
	im.losesData = true
	im.Note(remark)
}

func (im *importer) Adapt(r bulk.Record, how string) {
	im.altered++
	im.report.name(how, r)
}

func (im *importer) Note(remark string) { im.report.say(remark) }

// outcomeTopics are the outcomes whose keys the user needs to know.
var outcomeTopics = map[bulk.Outcome]string{
	bulk.Kept:    "kept, because the cluster has another value or expiry",
	bulk.Locked:  "skipped, because the key is a lock that a client holds",
	bulk.Expired: "expired already",
}

func (im *importer) write(ctx context.Context, cluster *bulk.Cluster) (bulk.Counts, error) {
	step := "writing"
	if im.dryRun {
		step = "comparing"
	}
	im.report.begin(step, im.toWrite)
	records := im.spool.Latest(func(r bulk.Record) {
		im.repeated++
		im.report.advance()
		im.report.name("replaced by a later row with the same key", r)
	})
	return cluster.Write(ctx, records, bulk.WriteOptions{Overwrite: im.overwrite, DryRun: im.dryRun, Done: func(r bulk.Record, o bulk.Outcome) {
		im.report.advance()
		if topic, ok := outcomeTopics[o]; ok {
			im.report.name(topic, r)
		} else if o == bulk.Overwritten && im.dryRun {
			im.report.name("would be overwritten", r)
		}
	}})
}

// summary accounts for every row in one line.
func (im *importer) summary(counts bulk.Counts) string {
	keys := session.CountOf(counts[bulk.Created]+counts[bulk.Overwritten], "key")
	line := keys + " imported"
	if im.dryRun {
		line = "dry run: " + keys + " would be imported"
	}
	for _, part := range []struct {
		format string
		count  int
	}{
		{" (%d overwritten)", counts[bulk.Overwritten]},
		{", %d unchanged", counts[bulk.Unchanged]},
		{", %d kept", counts[bulk.Kept]},
		{", %d expired", counts[bulk.Expired]},
		{", %d skipped", counts[bulk.Locked] + im.skipped},
		{", %d replaced by a later row", im.repeated},
	} {
		if part.count > 0 {
			line += fmt.Sprintf(part.format, part.count)
		}
	}
	if im.altered > 0 {
		line += "; " + session.CountOf(im.altered, "difference") + " from the source"
	}
	return line
}
