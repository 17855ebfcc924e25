package kubernetes

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// TestKubernetesManifests checks whether the manifests fit together, and whether they fit kvnode.
func TestKubernetesManifests(t *testing.T) {
	t.Parallel()
	ctx := harness.Within(t, time.Minute)
	m := ReadManifests(t)
	pods := m.Set.Spec.Template
	node := pods.Spec.Containers[0]

	selectors := []map[string]string{
		m.Set.Spec.Selector.MatchLabels, m.budget.Spec.Selector.MatchLabels, m.nodes.Spec.Selector, m.clients.Spec.Selector,
	}
	for _, constraint := range pods.Spec.TopologySpreadConstraints {
		selectors = append(selectors, constraint.LabelSelector.MatchLabels)
	}
	for i, selector := range selectors {
		if len(selector) == 0 || !maps.Equal(selector, pods.Metadata.Labels) {
			t.Errorf("selector %d is %v, but the pods have the labels %v", i, selector, pods.Metadata.Labels)
		}
	}
	if s := m.nodes; m.Set.Spec.ServiceName != s.Metadata.Name || s.Spec.ClusterIP != "None" || !s.Spec.PublishNotReadyAddresses {
		t.Errorf("%s must be headless, publish addresses that are not ready, and be the service of the StatefulSet", s.Metadata.Name)
	}
	if b := m.backup.Spec; b.Replicas != 1 || b.Strategy.Type != "Recreate" || b.Template.Metadata.Labels["app"] == pods.Metadata.Labels["app"] {
		t.Error("the backup must be one pod, with the strategy Recreate and without the label of the nodes")
	}

	// kvnode config says for each setting where it comes from.
	config := func(args ...string) ([]byte, error) {
		cmd := exec.CommandContext(ctx, kvnode, append(args, "config")...)
		cmd.Env = node.Environment(FieldsOf("kvnode-0"))
		return cmd.CombinedOutput()
	}
	out, err := config("--data-dir="+t.TempDir(), "--join-token-file="+t.TempDir()+"/token")
	must(t, "kvnode config: "+string(out), err)
	out, _ = config() // it may refuse the volumes of the pod, which this machine lacks
	settings := map[string]string{}
	for _, setting := range regexp.MustCompile(`(?m)^(\w+) +(.*?) +environment$`).FindAllStringSubmatch(string(out), -1) {
		settings[setting[1]] = setting[2]
	}
	text, err := os.ReadFile(manifestFile)
	must(t, "read", err)
	for _, v := range node.Env {
		if settings[v.Name] == "" && !strings.Contains(string(text), "$("+v.Name+")") {
			t.Errorf("%s is no setting of kvnode, and no other variable uses it", v.Name)
		}
	}
	if settings["BOOTSTRAP_PARTITION_COUNT"] != "256" || settings["PARTITION_COUNT"] != "" {
		t.Errorf("a new cluster must get 256 partitions, and an existing one must keep its number: %v", settings)
	}
	for i := range m.Set.Spec.Replicas {
		pod := fmt.Sprintf("%s-%d", m.Set.Metadata.Name, i)
		name := pod + "." + m.nodes.Metadata.Name + ".default.svc"
		if !slices.Contains(node.Environment(FieldsOf(pod)), "ADVERTISE_ADDR="+name) || !strings.Contains(settings["JOIN_ADDR"], name+":8080") {
			t.Errorf("%s must have the name %s in ADVERTISE_ADDR and in JOIN_ADDR", pod, name)
		}
	}

	ports := map[string]int{}
	for _, p := range node.Ports {
		ports[p.Name] = p.ContainerPort
	}
	for name, setting := range map[string]string{"http": "HTTP_ADDR", "redis": "RESP_ADDR", "redis-cluster": "RESP_CLUSTER_ADDR", "raft": "RAFT_ADDR"} {
		if !strings.HasSuffix(settings[setting], fmt.Sprintf(":%d", ports[name])) {
			t.Errorf("port %s is %d, but %s is %s", name, ports[name], setting, settings[setting])
		}
	}
	for _, p := range slices.Concat(m.nodes.Spec.Ports, m.clients.Spec.Ports) {
		if p.Port != ports[p.Name] || p.TargetPort != "" && p.TargetPort != p.Name {
			t.Errorf("a service has port %+v, but the pods have %v", p, ports)
		}
	}

	mounts := map[string]string{}
	for _, mount := range node.VolumeMounts {
		mounts[mount.Name] = mount.MountPath
	}
	if claims := m.Set.Spec.VolumeClaimTemplates; len(claims) != 1 || settings["DATA_DIR"] != mounts[claims[0].Metadata.Name] {
		t.Errorf("DATA_DIR is %s, which is not the volume of the pod", settings["DATA_DIR"])
	}
	if volumes := pods.Spec.Volumes; len(volumes) != 1 || !strings.HasPrefix(settings["JOIN_TOKEN_FILE"], mounts[volumes[0].Name]+"/") {
		t.Errorf("JOIN_TOKEN_FILE is %s, which is not in the secret", settings["JOIN_TOKEN_FILE"])
	}

	running := harness.StartCluster(t, ctx, 1, "PARTITION_COUNT=1").Nodes()[0].HTTPAddr
	for _, p := range []probe{node.StartupProbe, node.ReadinessProbe, node.LivenessProbe} {
		if a := harness.Request(t, ctx, "GET", "http://"+running+p.HTTPGet.Path, nil); a.Status != 200 || p.HTTPGet.Port != "http" {
			t.Errorf("the probe of %+v gets %d", p.HTTPGet, a.Status)
		}
	}
	hook := node.Lifecycle.PreStop.Exec.Command
	wait := exec.CommandContext(ctx, kvctl, hook[1:]...)
	wait.Env = []string{"KVCTL_ENDPOINTS=" + running}
	if out, err := wait.CombinedOutput(); err != nil || hook[0] != "/kvctl" {
		t.Errorf("the preStop hook %v: %v\n%s", hook, err, out)
	}
}

// TestKubernetesSchema decodes the manifests into the types of Kubernetes. The program that does
// so is a module of its own, because these types have many dependencies.
func TestKubernetesSchema(t *testing.T) {
	t.Parallel()
	need.Time(t)
	for _, tc := range []struct{ field, wrong, complaint string }{
		{"", "", ""},
		{"publishNotReadyAddresses: true", "publishNotReadyAddress: true", `unknown field "spec.publishNotReadyAddress"`},
		{"readinessProbe:", "readinessprobe:", `unknown field "spec.template.spec.containers[0].readinessprobe"`},
		{"replicas: 3", "replicas: three", "cannot unmarshal string"},
		{"nodeTaintsPolicy: Honor", "", "counts tainted machines"},
		{"minDomains: 5", "", "two voters can share a machine"},
	} {
		// The packages of Kubernetes are large, and compile faster without optimizations.
		validate := exec.CommandContext(harness.Within(t, 10*time.Minute), "go", "run", "-C", "../../packaging/kubernetes/validate",
			"-race=false", "-gcflags=all=-N -l -dwarf=false", "-gcflags=std=-dwarf=false", ".")
		validate.Stdin = strings.NewReader(strings.Replace(manifestText(t), tc.field, tc.wrong, 1))
		out, err := validate.CombinedOutput()
		if (err == nil) != (tc.complaint == "") || !strings.Contains(string(out), tc.complaint) {
			t.Errorf("%q instead of %q: %v\n%s", tc.wrong, tc.field, err, out)
		}
	}
}
