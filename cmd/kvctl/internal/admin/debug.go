package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

func (k *kvctl) debugCommand() *cobra.Command {
	debug := &cobra.Command{
		Use:   "debug",
		Short: "Collect diagnostics from all nodes",
		Args:  session.NeedsCommand,
		Run:   func(*cobra.Command, []string) {},
	}
	debug.AddCommand(&cobra.Command{
		Use:   "bundle FILE",
		Short: "Write the status, settings, events, metrics and goroutines of all nodes to a zip file",
		Long: `Write a zip file with the status, cluster map, settings, events, metrics, slow requests,
clients and goroutine profiles of all nodes. It replaces FILE, and needs administrator permission.

The bundle has no keys, values or secrets. It does have addresses, and the names of users and clients.

The command works with nodes down and without a quorum. It lists what is missing on standard error
and in the bundle's manifest.json. The exit code is 0 if it has written FILE, even an incomplete one.
--timeout applies to each request, and a node that is silent for a quarter of it is skipped.`,
		Example: "  kvctl debug bundle incident.zip",
		Args:    session.Named("FILE"),
		RunE:    func(cmd *cobra.Command, args []string) error { return k.writeBundle(cmd.Context(), args[0]) },
	})
	return debug
}

func (k *kvctl) writeBundle(ctx context.Context, file string) error {
	target, err := bundleTarget(file)
	if err != nil {
		return fmt.Errorf("%w: FILE is %q: %w", session.ErrUsage, file, err)
	}
	var manifest Manifest
	err = k.AsAdmin(ctx, func(ctx context.Context, a *session.Admin) error {
		defer k.Notices.During(ctx, "still collecting; waiting for slow or silent nodes")()
		return durablefs.ReplaceFile(target, func(w io.Writer) (err error) {
			manifest, err = WriteBundle(ctx, w, BundleConfig{
				Admin:       a,
				Timeout:     k.Timeout,
				Status:      k.statusForBundle,
				StatusFiles: map[string]func(io.Writer, *client.Status) error{"status.txt": printTable, "status.json": printJSON},
			})
			return err
		})
	})
	if err != nil {
		return fmt.Errorf("%s was not written: %w", session.Plain(file), session.OrInterrupted(ctx, err))
	}
	printManifest(k.Stderr, session.Plain(file), manifest)
	return nil
}

// bundleTarget returns the file to replace. Like kvctl export, it follows a symbolic link.
func bundleTarget(file string) (string, error) {
	if target, err := filepath.EvalSymlinks(file); err == nil {
		file = target
	}
	if info, err := os.Stat(file); file == "-" || err == nil && !info.Mode().IsRegular() {
		return "", errors.New("name a regular file, like bundle.zip")
	}
	if info, err := os.Stat(filepath.Dir(file)); err != nil || !info.IsDir() {
		return "", errors.New("its directory does not exist, or cannot be opened: create it, or name another file")
	}
	return file, nil
}

func (k *kvctl) statusForBundle(ctx context.Context) (*client.Status, error) {
	c, err := k.NewClient(k.Timeout)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.Status(ctx)
}

// printManifest says what the bundle lacks. Files of one folder that have the same reason share a line.
func printManifest(w io.Writer, file string, m Manifest) {
	files := session.CountOf(len(m.Files), "file")
	if m.LibraryOnly {
		fmt.Fprintln(w, "A library-only application has no events, slow requests or clients to collect.")
	}
	if m.Complete {
		fmt.Fprintf(w, "Wrote %s with %s.\n", file, files)
		return
	}
	type line struct{ folder, reason string }
	var lines []line
	names := map[line][]string{}
	for _, gap := range m.Missing {
		folder, name := path.Split(gap.Path)
		l := line{folder, gap.Reason}
		if names[l] == nil {
			lines = append(lines, l)
		}
		names[l] = append(names[l], cmp.Or(name, "*"))
	}
	fmt.Fprintf(w, "Wrote %s with %s, but it is incomplete. Its %s has this list too:\n", file, files, ManifestName)
	for _, l := range lines {
		fmt.Fprintf(w, "  %s%s: %s\n", l.folder, strings.Join(names[l], ", "), oneLine(l.reason))
	}
}
