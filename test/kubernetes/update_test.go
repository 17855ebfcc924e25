package kubernetes

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// updateScript runs update.sh with a kubectl that sends each command to the test, on descriptor 3.
// The response on descriptor 4 is a line with the exit code and the output.
const updateScript = `
kubectl() {
	local body= code output
	[ "$1" != create ] || read -r body
	printf '%s\n' "$* $body" >&3
	read -r code output <&4 || exit
	printf '%b' "$output"
	return "$code"
}
sleep() { :; }
. ../../packaging/kubernetes/update.sh
`

// update runs update.sh against the model, which takes a step for each command. It reports whether
// the script has finished within a number of commands that is enough for all pods.
func (m *model) update(t *testing.T) (finished bool) {
	t.Helper()
	commands, commandsOfScript, err := os.Pipe()
	must(t, "pipe", err)
	defer commands.Close()
	responsesOfScript, responses, err := os.Pipe()
	must(t, "pipe", err)
	defer responses.Close()
	script := exec.CommandContext(harness.Within(t, time.Minute), need.Program(t, "bash"), "-c", updateScript)
	script.ExtraFiles = []*os.File{commandsOfScript, responsesOfScript}
	must(t, "start", script.Start())
	must(t, "close", commandsOfScript.Close())
	must(t, "close", responsesOfScript.Close())

	lines := bufio.NewScanner(commands)
	for n := 0; lines.Scan(); n++ {
		if n == 3*syncSteps*len(m.pods) {
			must(t, "kill", script.Process.Kill())
			_ = script.Wait() // it reports the signal
			return false
		}
		if n == 5 {
			m.observed = m.template // the controller lags
		}
		m.step()
		output, ok := m.kubectl(t, lines.Text())
		code := 1
		if ok {
			code = 0
		}
		_, err = fmt.Fprintln(responses, code, output)
		must(t, "respond", err)
	}
	must(t, "update.sh", script.Wait())
	return true
}

// kubectl executes a command of update.sh.
func (m *model) kubectl(t *testing.T, command string) (output string, ok bool) {
	t.Helper()
	var ordinal, revision int
	matches := func(format string, values ...any) bool {
		_, err := fmt.Sscanf(command, format, values...)
		return err == nil
	}
	switch {
	case matches("get statefulset kvnode -o jsonpath={.metadata.generation}"):
		return strconv.Itoa(m.template), true
	case matches("get statefulset kvnode -o jsonpath={.status.observedGeneration}"),
		matches("get statefulset kvnode -o jsonpath={.status.updateRevision}"):
		return strconv.Itoa(m.observed), true
	case matches("get pods -l app=kvnode,controller-revision-hash!=%d", &revision):
		return m.listPodsWithout(revision), true
	case matches("exec kvnode-%d -- /kvctl cluster wait", &ordinal):
		return "", m.count(m.inSync) == len(m.pods)
	case matches("create --raw /api/v1/namespaces/default/pods/kvnode-%d/eviction -f -", &ordinal):
		_, body, _ := strings.Cut(command, "-f - ")
		var eviction struct {
			DeleteOptions struct{ Preconditions struct{ UID string } }
		}
		must(t, body, json.Unmarshal([]byte(body), &eviction))
		return "", eviction.DeleteOptions.Preconditions.UID == strconv.Itoa(m.pods[ordinal].uid) && m.evict(ordinal)
	default:
		t.Fatalf("the model lacks kubectl %s", command)
		return "", false
	}
}

// listPodsWithout returns the rows that update.sh asks for, of the pods with another revision.
func (m *model) listPodsWithout(revision int) string {
	var rows strings.Builder
	for i, p := range m.pods {
		ready := "False"
		if m.ready(i) {
			ready = "True"
		}
		if p.revision != revision {
			fmt.Fprintf(&rows, `ready=%s kvnode-%d default %d\n`, ready, i, p.uid)
		}
	}
	return rows.String()
}

func TestUpdateScriptStopsOnePodAtATime(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name  string
		fails func(ordinal, revision int) bool
		// outdated is the number of pods that must keep the old template.
		outdated int
	}{
		{"all pods run", func(int, int) bool { return false }, 0},
		{"the first pod is down", func(ordinal, _ int) bool { return ordinal == 0 }, 2},
		{"the last pod is down", func(ordinal, _ int) bool { return ordinal == 2 }, 2},
		{"the update repairs a pod", func(ordinal, revision int) bool { return ordinal == 1 && revision == 0 }, 0},
		{"the new template does not run", func(_, revision int) bool { return revision == 1 }, 2},
	} {
		t.Run(tc.name, func(t *testing.T) {
			k := runningModel(ReadManifests(t), highestFirst, 3)
			k.fails = tc.fails
			k.template++
			finished := k.update(t)
			if outdated := k.count(k.outdated); outdated != tc.outdated || finished != (outdated == 0) {
				t.Errorf("%d pods are outdated, want %d; the script has finished: %v", outdated, tc.outdated, finished)
			}

			// The operator repairs the machine or the template, and reruns the script.
			k.fails = func(_, revision int) bool { return revision == 1 && tc.fails(1, revision) }
			k.template++
			if !k.update(t) || k.count(k.outdated) != 0 || k.count(k.inSync) != 3 {
				t.Errorf("the second update has left %d outdated pods, and %d in sync", k.count(k.outdated), k.count(k.inSync))
			}
			if k.fewestInSync != 2 {
				t.Errorf("at one time, %d nodes were in sync, want 2", k.fewestInSync)
			}
		})
	}
}
