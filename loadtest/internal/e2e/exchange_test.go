package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// TestImportAndExport moves keys in and out as a user that is limited to two prefixes.
func TestImportAndExport(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	ctx := within(t, 2*time.Minute)
	cluster, token := startSecure(t, ctx, kvnode)
	admin := callerOf(t, cluster.Nodes()[0], identity.Login{JoinToken: token})
	_, answer := admin.do(http.MethodPut, api.PathUsers+"app", `{"role":"read-write","prefixes":["app/","lock/"]}`)
	var user api.Credential
	must(t, "create a user", json.Unmarshal([]byte(answer), &user))
	c, err := client.New(client.Config{Endpoints: cluster.Endpoints(), Token: user.Token})
	must(t, "client", err)
	defer c.Close()
	expect := func(code int, want, stdin string, args ...string) {
		t.Helper()
		cmd := exec.CommandContext(ctx, kvctl, append(args, "--endpoints", strings.Join(cluster.Endpoints(), ","))...)
		cmd.Env, cmd.Stdin = append(os.Environ(), "KVCTL_TOKEN="+user.Token), strings.NewReader(stdin)
		if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), want) {
			t.Fatalf("kvctl %q: %v, want exit code %d and %q\n%s", args, err, code, want, out)
		}
	}
	get := func(key, want string) client.Value {
		t.Helper()
		v, err := c.Get(ctx, key)
		if err != nil || string(v.Data) != want {
			t.Fatalf("%q is %.50q, %v; want %q", key, v.Data, err, want)
		}
		return v
	}

	const header = "key,value,ttl,expires\n"
	const half = header + "app/a,first\napp/a,=1\napp/b,\"\x00\r\n\",1h\n"
	const whole = half + "app/c,\napp/d,1,,2001-01-01T00:00:00Z\n"
	expect(6, `nothing was written: key "other" (line 8)`, whole+"other,1\n", "import", "-")
	expect(0, "3 keys would be imported", whole, "import", "-", "--dry-run")
	expect(0, "2 keys imported, 1 replaced", half, "import", "-")
	expect(0, "1 key imported, 2 unchanged, 1 expired", whole, "import", "-")
	expect(3, `"app/a" (line 2)`, header+"app/a,2\n", "import", "-")
	before := get("app/a", "=1")

	expect(6, "--prefix", "", "export")
	for _, name := range []string{"all.csv", "all.jsonl"} {
		file := filepath.Join(t.TempDir(), name)
		expect(0, "3 keys exported", "", "export", "--prefix", "app/", file)
		must(t, "delete", c.Delete(ctx, "app/b"))
		expect(0, "1 key imported, 2 unchanged", "", "import", file, "--overwrite")
		if ttl := get("app/b", "\x00\r\n").TTL; ttl.Round(10*time.Minute) != time.Hour {
			t.Errorf("%s: the value expires in %v", name, ttl)
		}
	}
	if after := get("app/a", "=1"); after.Version != before.Version {
		t.Error("an equal value was written again")
	}

	admin.do(http.MethodPost, api.PathLocks+"job?ttl=1h", "")
	expect(0, "\"lock/job\"\n0 keys exported", "", "export", "--prefix", "lock/")
	expect(0, "0 keys imported, 1 skipped", header+"lock/job,1\n", "import", "-", "--overwrite")

	// The stored values of this batch do not fit into one answer.
	var small strings.Builder
	for i := range 5 {
		key := fmt.Sprintf("app/{large}%d", i)
		_, err := c.Set(ctx, key, make([]byte, api.MaxValueBytes))
		must(t, "set", err)
		fmt.Fprintln(&small, key+",small")
	}
	expect(0, "(5 overwritten)", header+small.String(), "import", "-", "--overwrite")
	get("app/{large}4", "small")
}
