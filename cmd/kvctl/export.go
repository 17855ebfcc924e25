package main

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

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/atomicfile"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/exchange"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

func (k *kvctl) exportCommand() *cobra.Command {
	ex := &exporter{kvctl: k, report: keyReport{to: k.stderr}}
	cmd := &cobra.Command{
		Use:   "export [FILE]",
		Short: "Print all keys with their values and expiry, as JSON Lines or CSV",
		Long: `Print all keys with their values and expiry, as JSON Lines or CSV. kvctl import reads both.

FILE is replaced only when the export is complete. In CSV, rows with binary data or with text that
a spreadsheet would run as a formula are percent-encoded, and say so in the column "escaped".
Rows name their database in db, unless all are in database 0. --db exports one database, without db.
Users and held locks are not exported. --timeout limits each request.`,
		Example: "  kvctl export > all.jsonl\n  kvctl export --prefix user/ users.csv",
		Args:    optional("FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return ex.run(cmd.Context(), cmp.Or(cmp.Or(args...), "-"))
		},
	}
	cmd.Flags().Var(&keyFlag{value: &ex.prefix}, "prefix", "export only the keys with this prefix")
	cmd.Flags().StringVar(&ex.format, "format", "", "jsonl or csv (default: csv if FILE ends with .csv, otherwise jsonl)")
	cmd.Flags().BoolVar(&ex.report.verbose, "verbose", false, "name all locks that are skipped, not only the first")
	return cmd
}

// exporter is one run of kvctl export.
type exporter struct {
	*kvctl
	prefix, format string
	report         keyReport
	keys           int
}

func (ex *exporter) run(ctx context.Context, file string) error {
	format, err := ex.formatFor(file)
	if err != nil {
		return usage(err)
	}
	c, err := ex.newClient(ex.timeout)
	if err != nil {
		return err
	}
	defer c.Close()
	err = ex.create(file, func(w io.Writer) error {
		cluster, databases, err := ex.survey(ctx, c)
		others := !ex.database.given && slices.ContainsFunc(databases, func(n int) bool { return n != 0 })
		return exchange.Write(w, format, others, func(use func(bulk.Record) error) error {
			for i := 0; err == nil && i < len(databases); i++ {
				err = ex.scan(ctx, cluster, databases[i], !isTerminal(w), use)
			}
			return err
		})
	})
	ex.report.finish()
	switch {
	case errors.Is(err, api.ErrForbidden):
		return fmt.Errorf("%w: choose such keys with --prefix and --db", err)
	case err != nil:
		return fmt.Errorf("the export failed: %w", orInterrupted(ctx, err))
	}
	ex.report.say(countOf(ex.keys, "key") + " exported")
	return nil
}

// formatFor returns the format to write. It refuses a name that promises something else.
func (ex *exporter) formatFor(file string) (exchange.Format, error) {
	ending := strings.TrimPrefix(strings.ToLower(filepath.Ext(file)), ".")
	format := fileFormats[cmp.Or(strings.ToLower(ex.format), ending)]
	info, err := os.Stat(file)
	switch {
	case urlStart.MatchString(file):
		return "", errors.New("FILE is a URL: export to a file or a pipe")
	case strings.HasSuffix(file, "/"), err == nil && info.IsDir():
		return "", fmt.Errorf("FILE is the directory %q: name a file; --prefix chooses the keys", file)
	case format == exchange.CSV, format == exchange.JSONLines:
		return format, nil
	case ex.format != "":
		return "", fmt.Errorf("--format is %q: use jsonl or csv", ex.format)
	case slices.Contains([]string{"xlsx", "xls", "ods", "tsv", "gz", "zst", "xz", "bz2", "zip"}, ending):
		return "", fmt.Errorf("FILE ends with .%s: use .jsonl or .csv, or pipe the output into another program", ending)
	}
	return exchange.JSONLines, nil
}

// create calls write with the destination. Only a regular file can be replaced atomically.
func (ex *exporter) create(file string, write func(io.Writer) error) error {
	if file == "-" || file == "/dev/stdout" {
		return write(ex.stdout)
	}
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() || strings.HasPrefix(file, "/dev/fd/") {
		stream, err := os.OpenFile(file, os.O_WRONLY|os.O_APPEND, 0)
		if err != nil {
			return err
		}
		return cmp.Or(write(protect(stream)), stream.Close())
	}
	if target, err := filepath.EvalSymlinks(file); err == nil {
		file = target
	}
	return atomicfile.Write(file, write)
}

// survey returns the databases to export.
func (ex *exporter) survey(ctx context.Context, c *client.Client) (cluster *bulk.Cluster, databases []int, err error) {
	if cluster, err = ex.connectBulk(ctx, c); err != nil {
		return nil, nil, err
	}
	if ex.report.begin("exporting", 0); ex.database.given {
		return cluster, []int{ex.database.number}, nil
	}
	first, err := cluster.FirstKeys(ctx, ex.prefix)
	for _, r := range first {
		databases = append(databases, r.Database)
	}
	return cluster, databases, err
}

func (ex *exporter) scan(ctx context.Context, cluster *bulk.Cluster, database int, showProgress bool, use func(bulk.Record) error) error {
	return cluster.Scan(ctx, database, ex.prefix, func(r bulk.Record) error {
		if r.IsLock() { // an import would revive it without its holder
			ex.report.name(outcomeTopics[bulk.Locked], r)
			return nil
		}
		if ex.keys++; showProgress {
			ex.report.advance()
		}
		if ex.database.given {
			r.Database = 0
		}
		return use(r)
	})
}
