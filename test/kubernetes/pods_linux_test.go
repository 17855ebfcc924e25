package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"
	"golang.org/x/sys/unix"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/faults/cable"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
	"github.com/skshohagmiah/clusterkit/test/measure/workload"
)

// pods runs the pods of the StatefulSet as Kubernetes does. Each pod has a network namespace,
// and a new address at each start. Its processes see only the files of the image and the
// volumes, and run as the user of the manifest.
type pods struct {
	t       *testing.T
	set     statefulSet
	image   string // has the programs of the image
	token   string
	network *cable.Network
	names   *nameServer
	all     []*pod
}

type pod struct {
	name string
	// root is the root directory of the pod's processes.
	root    string
	address string
	node    *localcluster.Process
	// endpoint is the address of the pod in the service for clients, nil if it is not ready.
	endpoint atomic.Pointer[string]
	spec     podSpec
	// secretEnv has the variables that envFrom takes from a Secret.
	secretEnv []string
}

// newPods prepares the pods of the manifest without starting them.
func newPods(t *testing.T) *pods {
	t.Helper()
	k := &pods{t: t, set: ReadManifests(t).Set, image: t.TempDir(), token: identity.NewToken()}
	var err error
	k.network, err = cable.New(t.Context(), 1)
	must(t, "network", err)
	t.Cleanup(func() {
		for _, p := range k.all {
			p.kill()
			if t.Failed() {
				t.Logf("the log of %s:\n%s", p.name, p.log())
			}
		}
		must(t, "close", k.network.Close())
	})
	k.names = serveNames(t, k.network.HostAddress(), k.set.Spec.ServiceName)

	// The image contains static binaries, because it has no libraries.
	build := gobuild.Command(t.Context(), k.image, "-race=false", "../../cmd/kvnode", "../../cmd/kvctl")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	out, err := build.CombinedOutput()
	must(t, "build: "+string(out), err)
	for range k.set.Spec.Replicas {
		k.add()
	}
	return k
}

// add prepares one more pod without starting it.
func (k *pods) add() *pod {
	k.t.Helper()
	p := k.prepare(fmt.Sprintf("%s-%d", k.set.Metadata.Name, len(k.all)), k.set.Spec.Template.Spec)
	k.mountVolume(p)
	k.all = append(k.all, p)
	return p
}

// prepare creates the root directory of a pod, with the image and the token.
func (k *pods) prepare(name string, spec podSpec) *pod {
	k.t.Helper()
	p := &pod{name: name, spec: spec}
	p.root = filepath.Join(k.image, p.name)
	for _, dir := range []string{"etc", "token"} {
		must(k.t, "directory", os.MkdirAll(filepath.Join(p.root, dir), 0o755))
	}
	for _, program := range []string{"kvnode", "kvctl"} {
		must(k.t, "link", os.Link(filepath.Join(k.image, program), filepath.Join(p.root, program)))
	}
	k.mountSecret(p)
	return p
}

// log returns what the pod has printed since its first start.
func (p *pod) log() string {
	text, _ := os.ReadFile(p.root + ".log") // there is none before the first start
	return string(text)
}

// mountSecret creates the file with the token. Kubernetes gives it to root and to the group fsGroup.
func (k *pods) mountSecret(p *pod) {
	spec := p.spec
	file := filepath.Join(p.root, "token/join-token")
	must(k.t, "secret", errors.Join(os.WriteFile(file, []byte(k.token), 0o600),
		os.Chown(file, 0, spec.SecurityContext.FSGroup), os.Chmod(file, spec.Volumes[0].Secret.DefaultMode)))
}

// mountVolume gives the pod a new file system for its data.
func (k *pods) mountVolume(p *pod) {
	data := filepath.Join(p.root, "data")
	must(k.t, "volume", errors.Join(os.RemoveAll(data), os.MkdirAll(filepath.Join(data, "lost+found"), 0o700),
		os.Chown(data, 0, k.set.Spec.Template.Spec.SecurityContext.FSGroup), os.Chmod(data, 0o775|os.ModeSetgid)))
}

// start starts a pod at a new address. It does not wait until the pod is ready.
func (k *pods) start(ctx context.Context, p *pod) {
	k.t.Helper()
	var err error
	p.address, _, err = k.network.Attach(ctx, p.name)
	must(k.t, "attach", err)
	k.names.set(p.name, p.address)
	resolve := "nameserver " + k.network.HostAddress() + "\nsearch default.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n"
	must(k.t, "resolv.conf", os.WriteFile(filepath.Join(p.root, "etc/resolv.conf"), []byte(resolve), 0o644))
	container := p.spec.Containers[0]
	command := container.Command
	if len(command) == 0 {
		command = []string{"/kvnode"} // the ENTRYPOINT of the image
	}
	node := k.command(p, slices.Concat(command, container.Args)...)
	p.node, err = localcluster.Launch(node, p.root+".log", func(cmd *exec.Cmd) error { return k.enter(p, cmd.Start) })
	must(k.t, "start "+p.name, err)
}

// exec runs a command in the container.
func (k *pods) exec(p *pod, args ...string) {
	k.t.Helper()
	var out strings.Builder
	cmd := k.command(p, args...)
	cmd.Stdout, cmd.Stderr = &out, &out
	must(k.t, "start", k.enter(p, cmd.Start))
	if err := cmd.Wait(); err != nil {
		k.t.Errorf("%v in %s: %v\n%s", args, p.name, err, &out)
	}
}

// command prepares a process of the container.
func (k *pods) command(p *pod, args ...string) *exec.Cmd {
	spec := p.spec
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Env = "/", slices.Concat(p.secretEnv, spec.Containers[0].Environment(FieldsOf(p.name)))
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Chroot:     p.root,
		Credential: &syscall.Credential{Uid: uint32(spec.SecurityContext.RunAsUser), Gid: uint32(spec.SecurityContext.RunAsGroup)},
		Pdeathsig:  syscall.SIGKILL,
	}
	return cmd
}

// enter calls do in the network namespace of the pod. Processes that do starts stay there.
func (k *pods) enter(p *pod, do func() error) error {
	runtime.LockOSThread()
	own, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer own.Close()
	space, err := os.Open(k.network.Namespace(p.name))
	if err != nil {
		return err
	}
	defer space.Close()
	if err := unix.Setns(int(space.Fd()), unix.CLONE_NEWNET); err != nil {
		return err
	}
	done := do()
	if err := unix.Setns(int(own.Fd()), unix.CLONE_NEWNET); err != nil {
		return err // the thread ends with this goroutine, because it is still locked
	}
	runtime.UnlockOSThread()
	return done
}

// awaitReady waits until the readiness probe succeeds.
func (k *pods) awaitReady(ctx context.Context, p *pod) {
	k.t.Helper()
	await.True(k.t, p.name+" is ready", func() bool {
		return probed(ctx, "http://"+p.address+":8080"+k.set.Spec.Template.Spec.Containers[0].ReadinessProbe.HTTPGet.Path)
	})
	endpoint := p.address + ":8080"
	p.endpoint.Store(&endpoint)
}

// probed reports whether an HTTP probe succeeds.
func probed(ctx context.Context, url string) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_, err := harness.Get(ctx, url)
	return err == nil
}

// delete stops a pod as Kubernetes does for an update, or when it drains a machine.
func (k *pods) delete(ctx context.Context, p *pod) {
	k.t.Helper()
	spec := k.set.Spec.Template.Spec
	ctx, cancel := context.WithTimeout(ctx, time.Duration(spec.TerminationGracePeriodSeconds)*time.Second)
	defer cancel()
	p.endpoint.Store(nil)
	k.exec(p, spec.Containers[0].Lifecycle.PreStop.Exec.Command...)
	k.stop(ctx, p)
}

// stop asks the node to stop, and waits until it has ended without an error.
func (k *pods) stop(ctx context.Context, p *pod) {
	k.t.Helper()
	p.node.Signal(syscall.SIGTERM)
	must(k.t, "stop "+p.name, p.node.WaitSuccess(ctx))
	k.release(ctx, p)
}

// kill ends the processes of the pod without a warning.
func (p *pod) kill() {
	p.endpoint.Store(nil)
	if p.node.Running() {
		p.node.Signal(syscall.SIGKILL)
		<-p.node.Done()
	}
}

// fail ends all pods at once, as a power failure does.
func (k *pods) fail(ctx context.Context) {
	k.t.Helper()
	for _, p := range k.all {
		p.kill()
	}
	for _, p := range k.all {
		k.release(ctx, p)
	}
}

// release gives up the address of a pod that has ended.
func (k *pods) release(ctx context.Context, p *pod) {
	k.t.Helper()
	k.names.set(p.name, "")
	must(k.t, "detach", k.network.Detach(ctx, p.name))
}

// awaitHealthy waits until all pods belong to one cluster and all copies are in sync. It returns
// the ID of the cluster.
func (k *pods) awaitHealthy(ctx context.Context) (cluster string) {
	k.t.Helper()
	for _, p := range k.all {
		k.awaitReady(ctx, p)
		c, err := client.New(client.Config{Endpoints: []string{p.address + ":8080"}, JoinToken: k.token})
		must(k.t, "client", err)
		defer c.Close()
		await.True(k.t, p.name+" sees a healthy cluster", func() bool {
			status, err := c.Status(ctx)
			if err != nil || len(status.Nodes) != len(k.all) || slices.ContainsFunc(status.Nodes, func(n client.Node) bool { return !n.Alive }) {
				return false
			}
			cluster = status.ClusterUUID
			return !slices.ContainsFunc(status.Partitions, func(p client.Partition) bool { return status.Health(p) != client.Healthy })
		})
	}
	return cluster
}

// serve forwards connections to the pods that are ready, as the service for clients does. It
// returns the address of the service.
func (k *pods) serve() string {
	all := slices.Clone(k.all)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(k.t, "listen", err)
	ctx, cancel := context.WithCancel(k.t.Context())
	var forwarding sync.WaitGroup
	k.t.Cleanup(func() {
		cancel()
		l.Close()
		forwarding.Wait()
	})
	forwarding.Go(func() {
		for next := 0; ; next++ {
			from, err := l.Accept()
			if err != nil {
				return
			}
			forwarding.Go(func() { forward(ctx, from, slices.Concat(all[next%len(all):], all[:next%len(all)])) })
		}
	})
	return l.Addr().String()
}

// forward connects a client to the first pod that is ready.
func forward(ctx context.Context, from net.Conn, all []*pod) {
	defer from.Close()
	for _, p := range all {
		endpoint := p.endpoint.Load()
		if endpoint == nil {
			continue
		}
		to, err := new(net.Dialer).DialContext(ctx, "tcp", *endpoint)
		if err != nil {
			return
		}
		end := func() { from.Close(); to.Close() }
		defer context.AfterFunc(ctx, end)()
		var back sync.WaitGroup
		back.Go(func() { _, _ = io.Copy(from, to); end() })
		_, _ = io.Copy(to, from)
		end()
		back.Wait()
		return
	}
}

// nameServer answers for the headless service. It has the names of all pods with an address,
// whether they are ready or not.
type nameServer struct {
	domain string

	mu        sync.Mutex
	addresses map[string]string
	// unknown has the pods, and the names that did not exist for them. No name exists while it
	// has fewer entries than hidden.
	unknown map[string]bool
	hidden  int
}

func serveNames(t *testing.T, host, service string) *nameServer {
	t.Helper()
	s := &nameServer{domain: "." + service + ".default.svc.cluster.local.", addresses: map[string]string{}}
	conn, err := net.ListenPacket("udp", host+":53")
	must(t, "name server", err)
	var serving sync.WaitGroup
	serving.Go(func() {
		for buf := make([]byte, 1500); ; {
			n, from, err := conn.ReadFrom(buf)
			if err != nil {
				return
			}
			if answer, err := s.answer(buf[:n], from); err == nil {
				_, _ = conn.WriteTo(answer, from) // a lost answer is asked for again
			}
		}
	})
	t.Cleanup(func() {
		_ = conn.Close()
		serving.Wait()
	})
	return s
}

// set records the address of a pod, "" if it has none.
func (s *nameServer) set(pod, address string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.addresses, pod)
	if address != "" {
		s.addresses[pod] = address
	}
}

// hide lets names appear late. Before, the pods are told this many times that the name of another
// pod does not exist, not counting repeated questions. Real name servers can give this answer for
// half a minute after a pod has started.
func (s *nameServer) hide(answers int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hidden, s.unknown = answers, map[string]bool{}
}

func (s *nameServer) answer(query []byte, from net.Addr) ([]byte, error) {
	var m dnsmessage.Message
	if err := m.Unpack(query); err != nil || len(m.Questions) != 1 {
		return nil, errors.Join(err, errors.New("not one question"))
	}
	q := m.Questions[0]
	m.Response, m.Authoritative, m.Additionals = true, true, nil
	s.mu.Lock()
	defer s.mu.Unlock()
	pod, ours := strings.CutSuffix(q.Name.String(), s.domain)
	address, known := s.addresses[pod]
	if asker, _, _ := net.SplitHostPort(from.String()); ours && asker != address && len(s.unknown) < s.hidden {
		s.unknown[asker+" "+pod] = true
		known = false
	}
	if !known {
		m.RCode = dnsmessage.RCodeNameError
	} else if q.Type == dnsmessage.TypeA {
		m.Answers = []dnsmessage.Resource{{
			Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class},
			Body:   &dnsmessage.AResource{A: [4]byte(net.ParseIP(address).To4())},
		}}
	}
	return m.Pack()
}

// TestKubernetesPods runs the StatefulSet from its first start to the loss of a volume.
func TestKubernetesPods(t *testing.T) {
	need.Time(t)
	need.Met(t, cable.Lacks(t.Context()))
	k := newPods(t)
	ctx := harness.Within(t, 3*time.Minute)

	// The pods start one after the other, the last one first.
	for _, p := range slices.Backward(k.all) {
		k.start(ctx, p)
		await.True(t, p.name+" is alive", func() bool { return probed(ctx, "http://"+p.address+":8080/livez") })
	}
	k.awaitHealthy(ctx)
	k.fail(ctx)

	// A new cluster, whose pods start at once, before the name server knows them.
	k.names.hide(len(k.all) * (len(k.all) - 1))
	for _, p := range k.all {
		k.mountVolume(p)
	}
	for _, p := range k.all {
		k.start(ctx, p)
	}
	cluster := k.awaitHealthy(ctx)

	// The template changes while a pod is down. The controller must leave the others a quorum.
	controller := runningModel(ReadManifests(t), highestFirst, len(k.all))
	controller.pods[0].uptime = 0
	k.stop(ctx, k.all[0])
	controller.observed++
	controller.reconcile()
	for i, p := range controller.pods {
		if p.terminating {
			k.stop(ctx, k.all[i])
		}
	}
	k.exec(k.all[1], "/kvctl", "set", "during", "update")
	k.start(ctx, k.all[0])
	k.awaitHealthy(ctx)

	// An update of all pods under load, during a continuous backup.
	backup := k.startBackup(ctx)
	store, err := target.Open(ctx, target.Client, target.Options{Endpoints: []string{k.serve()}, Login: identity.Login{JoinToken: k.token}})
	must(t, "open", err)
	defer store.Close()
	light := workload.Defaults()
	light.Clients, light.Keys, light.Rate = 4, 200, 200
	result, err := workload.During(ctx, light, store, func(ctx context.Context) error {
		for _, p := range slices.Backward(k.all) {
			k.delete(ctx, p)
			k.start(ctx, p)
			k.awaitReady(ctx, p)
		}
		return nil
	})
	must(t, "load", err)
	t.Logf("rolling update: %s; %+v, no writes for at most %v", result.Finding(), result.All.Counts, result.Unavailable())
	if result.Verdict() != workload.Passed {
		t.Error("the rolling update has lost writes")
	}
	k.undoDeletion(ctx, backup)

	// One more pod, which JOIN_ADDR does not name, joins and leaves again.
	last := k.add()
	k.start(ctx, last)
	k.awaitHealthy(ctx)
	k.exec(k.all[0], "/kvctl", "node", "decommission", last.name)
	liveness := "http://" + last.address + ":8080" + k.set.Spec.Template.Spec.Containers[0].LivenessProbe.HTTPGet.Path
	await.True(t, "the removed node is alive on standby", func() bool {
		return strings.Contains(last.log(), "on standby") && probed(ctx, liveness)
	})
	k.stop(ctx, last)
	k.all = k.all[:len(k.all)-1]

	// All machines fail, and one volume is lost. Its pod is the first one that returns.
	k.exec(k.all[0], "/kvctl", "set", "greeting", "hello")
	k.fail(ctx)
	empty := k.all[0]
	k.mountVolume(empty)
	before := empty.log()
	k.start(ctx, empty)
	await.True(t, "the empty node looks for a cluster", func() bool {
		return strings.Contains(strings.TrimPrefix(empty.log(), before), "no cluster created or joined yet")
	})
	for _, p := range k.all[1:] {
		k.start(ctx, p)
	}
	if now := k.awaitHealthy(ctx); now != cluster {
		t.Errorf("the nodes were in cluster %s, and are now in %s", cluster, now)
	}
	k.exec(empty, "/kvctl", "get", "greeting")
}
