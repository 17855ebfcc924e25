package kubernetes

import (
	"context"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// startBackup runs the backup's pod with an empty bucket, and waits for its first full backup.
func (k *pods) startBackup(ctx context.Context) *pod {
	listener, err := net.Listen("tcp", k.network.HostAddress()+":0")
	must(k.t, "listen", err)
	s3 := &http.Server{Handler: gofakes3.New(s3mem.New(), gofakes3.WithAutoBucket(true)).Server()}
	go func() { _ = s3.Serve(listener) }()
	k.t.Cleanup(func() { must(k.t, "close", s3.Close()) })

	p := k.prepare("kvnode-backup", ReadManifests(k.t).backup.Spec.Template.Spec)
	p.secretEnv = []string{"AWS_ENDPOINT_URL=http://" + listener.Addr().String(), "AWS_ACCESS_KEY_ID=id", "AWS_SECRET_ACCESS_KEY=secret"}
	container := p.spec.Containers[0]
	container.Command[slices.Index(container.Command, "$(DESTINATION)")] = "s3://backups/kv"
	emptyDir := filepath.Join(p.root, container.VolumeMounts[1].MountPath)
	must(k.t, "emptyDir", os.Mkdir(emptyDir, 0o700))
	must(k.t, "emptyDir", os.Chmod(emptyDir, 0o777))
	k.start(ctx, p)
	k.t.Cleanup(func() { p.kill(); k.t.Log(p.log()) })
	await.True(k.t, "the full backup is complete", func() bool { return strings.Contains(p.log(), "can be restored") })
	return p
}

// undoDeletion deletes a prefix, and restores it in a new pod of the backup.
func (k *pods) undoDeletion(ctx context.Context, backup *pod) {
	k.exec(k.all[0], "/kvctl", "set", "user/ann", "hello")
	k.stop(ctx, backup) // stores a last cut
	until := time.Now().Format(time.RFC3339Nano)
	k.exec(k.all[0], "/kvctl", "del", "--prefix", "user/")
	k.start(ctx, backup)
	k.exec(backup, "/kvctl", "restore", "s3://backups/kv", "--until", until, "--prefix", "user/")
	k.exec(k.all[0], "/kvctl", "get", "user/ann")
	k.stop(ctx, backup)
}
