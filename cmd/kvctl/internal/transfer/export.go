package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/archive"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/exchange"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/cli"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func (k *kvctl) exportCommand() *cobra.Command {
	ex := &exporter{kvctl: k, report: keyReport{to: k.Stderr}}
	ex.open = ex.openSource
	cmd := &cobra.Command{
		Use:   "export [FILE]",
		Short: "Export keys, values and expiration times as JSON Lines or CSV",
		Long: `Export keys, values and expiration times as JSON Lines or CSV. kvctl import reads both formats.

Like a backup, an export is the store at one moment. kvctl buffers a compressed copy in TMPDIR
until it has read all keys.

FILE is replaced only after the export completes. If keys are corrupted, the command exports all
readable data, lists those keys, and exits with code 8. In that case it keeps an existing FILE,
and adds ".damaged" before the new file's extension.

A hash, list, set, sorted set or stream takes one or more JSON lines, or one CSV row per element.
CSV rows are percent-encoded, and marked in the "escaped" column, if they contain binary data or
text that a spreadsheet would evaluate as a formula.

Each row has a db field, unless all keys are in database 0 or you select one database with --db.
Users and held locks are not exported. --timeout applies to each request.`,
		Example: "  kvctl export > all.jsonl\n  kvctl export --prefix user/ users.csv",
		Args:    session.NotACommand(session.Optional("FILE")),
		RunE:    ex.runCommand,
	}
	cmd.Flags().BoolVar(&ex.split, "split-transactions", false, "stream keys without buffering them in TMPDIR; the export may contain partial transactions")
	ex.addFileFlags(cmd)
	return cmd
}

// exporter is one run of kvctl export or kvctl quarantine export.
type exporter struct {
	*kvctl
	// open returns the keys to export.
	open           func(context.Context, archive.Cluster) (exportSource, error)
	prefix, format string
	split          bool
	report         keyReport
	keys           int
	// notes counts the warnings of damaged data.
	notes int
	// undecided counts the transactions that are left out, because their outcome is unknown.
	undecided int
}

// addFileFlags adds the flags that apply to every source.
func (ex *exporter) addFileFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&ex.prefix, "prefix", "", "export only the keys with this prefix")
	cmd.Flags().StringVar(&ex.format, "format", "", "output format: jsonl or csv (default: csv if FILE ends with .csv, otherwise jsonl)")
	cmd.Flags().BoolVar(&ex.report.verbose, "verbose", false, "list every skipped lock instead of truncating the list")
}

func (ex *exporter) runCommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return ex.run(cmd.Context(), "-")
	}
	if args[0] == "" {
		ex.report.say("FILE is empty, so the export goes to standard output")
	}
	return ex.run(cmd.Context(), cmp.Or(args[0], "-"))
}

func (ex *exporter) run(ctx context.Context, file string) error {
	format, err := ex.formatFor(file)
	if err != nil {
		return session.Usage(err)
	}
	err = ex.withCluster(ctx, func(c archive.Cluster) error {
		file, err = ex.create(file, func(w io.Writer) error { return ex.write(ctx, c, w, format) })
		return err
	})
	ex.report.finish()
	switch {
	case errors.Is(err, api.ErrForbidden):
		return fmt.Errorf("%w: select keys that you can read with --prefix and --db", err)
	case err != nil:
		return fmt.Errorf("the export failed: %w", session.OrInterrupted(ctx, err))
	}
	if ex.keys == 0 {
		ex.WarnOfPattern(ex.prefix)
	}
	ex.report.say(session.CountOf(ex.keys, "key") + " exported")
	if ex.notes > 0 {
		return fmt.Errorf("%w (warnings: %d): the export in %q omits the corrupted data, and contains everything else: %s",
			bulk.ErrDamagedKeys, ex.notes, file, bulk.DamageAdvice)
	}
	if ex.undecided > 0 {
		return fmt.Errorf("%w: the export in %q omits transactions of unknown outcome, and contains everything else", bulk.ErrPartial, file)
	}
	return nil
}

// formatFor returns the format to write. It refuses a name that promises something else.
func (ex *exporter) formatFor(file string) (exchange.Format, error) {
	ending := strings.TrimPrefix(strings.ToLower(filepath.Ext(file)), ".")
	format := fileFormats[cmp.Or(strings.ToLower(ex.format), ending)]
	info, err := os.Stat(file)
	notLocal := cli.CheckPath(file)
	if notLocal != nil && !errors.Is(notLocal, cli.ErrRemote) {
		ex.report.say(fmt.Sprintf("FILE is taken literally as %q, because %v", file, notLocal))
	}
	switch {
	case urlStart.MatchString(file):
		return "", errors.New("FILE is a URL: export to a file or a pipe")
	case errors.Is(notLocal, cli.ErrRemote):
		return "", fmt.Errorf("FILE is %q: %w", file, notLocal)
	case strings.HasSuffix(file, "/"), err == nil && info.IsDir():
		return "", fmt.Errorf("FILE is the directory %q: specify a file; --prefix chooses the keys", file)
	case format == exchange.CSV, format == exchange.JSONLines:
		return format, nil
	case ex.format != "":
		return "", fmt.Errorf("--format is %q: use jsonl or csv", ex.format)
	case slices.Contains([]string{"xlsx", "xls", "ods", "tsv", "gz", "zst", "xz", "bz2", "zip"}, ending):
		return "", fmt.Errorf("FILE ends with .%s: use .jsonl or .csv, or pipe the output into another program", ending)
	case slices.Contains([]string{"tar", "tgz", "rdb", "parquet", "xml"}, ending):
		ex.report.say("the export is JSON Lines, although FILE ends with ." + ending)
	}
	return exchange.JSONLines, nil
}

// create calls write with the destination, and returns its name. Only a regular file can be replaced atomically.
func (ex *exporter) create(file string, write func(io.Writer) error) (written string, err error) {
	if file == "-" || file == "/dev/stdout" {
		return "/dev/stdout", write(ex.Stdout)
	}
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() || strings.HasPrefix(file, "/dev/fd/") {
		target, err := os.OpenFile(file, os.O_WRONLY|os.O_APPEND, 0)
		if err != nil {
			return file, err
		}
		return file, cmp.Or(write(session.Protect(target)), target.Close())
	}
	if target, err := filepath.EvalSymlinks(file); err == nil {
		file = target
	}
	err = durablefs.WriteWhole(file, write, func(temporary, _ string) error {
		written = ex.nameFor(file)
		return os.Rename(temporary, written)
	})
	return written, err
}

// nameFor returns the name for a finished export. One that lacks data does not replace an
// earlier export, which may have the last copy of it. Beside all.csv, it becomes all.damaged.csv.
func (ex *exporter) nameFor(file string) string {
	if info, err := os.Stat(file); ex.notes+ex.undecided == 0 || err != nil || info.Size() == 0 {
		return file
	}
	ending := filepath.Ext(file)
	return strings.TrimSuffix(file, ending) + ".damaged" + ending
}

// write writes the keys of the cluster in a format.
func (ex *exporter) write(ctx context.Context, c archive.Cluster, w io.Writer, format exchange.Format) error {
	fail := func(err error) error {
		return exchange.Write(w, format, exchange.Columns{}, func(func(bulk.Record) error) error { return err })
	}
	source, err := ex.open(ctx, c)
	if err != nil {
		return fail(err)
	}
	defer source.Close()
	columns := exchange.Columns{Databases: source.HasDatabases() && !ex.Database.Given}
	if format == exchange.CSV {
		if columns.Collections, err = source.HasCollections(ctx); err != nil {
			return fail(err)
		}
	}
	showProgress := !session.IsTerminal(w)
	ex.report.clear()
	ex.report.begin("exporting", 0)
	return exchange.Write(w, format, columns, func(use func(bulk.Record) error) error {
		return source.Scan(ctx, func(r bulk.Record) error {
			if note := r.Note(); note != "" {
				ex.notes++
				ex.warn(note)
				return nil
			}
			if r.IsLock() { // an import would revive it without its holder
				ex.report.name(outcomeTopics[bulk.Locked], r)
				return nil
			}
			if r.BeginsKey() {
				ex.keys++
			}
			if showProgress {
				ex.report.advance()
			}
			if ex.Database.Given {
				r.Database = 0
			}
			return use(r)
		})
	})
}
