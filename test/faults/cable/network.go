package cable

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
)

// Network is a network of namespaces. Its methods may be called concurrently.
type Network struct {
	board   *switchboard
	subnet  byte
	readers sync.WaitGroup

	mu    sync.Mutex
	names []string
	files []*os.File
	last  byte
}

// Host is the name of this machine in a network.
const Host = ""

// New creates a network that contains only this machine. It uses a subnet of
// 10.213. that is free on this machine. The seed determines which packets are
// lost.
func New(ctx context.Context, seed uint64) (*Network, error) {
	n := &Network{board: newSwitchboard(seed)}
	for {
		if err := n.findSubnet(ctx); err != nil {
			return nil, fmt.Errorf("network: %w", err)
		}
		n.last = 0
		_, err := n.attach(ctx, Host)
		if err == nil {
			return n, nil
		}
		if !errors.Is(err, syscall.EBUSY) { // otherwise another process has just taken the subnet
			return nil, errors.Join(fmt.Errorf("network: %w", err), n.Close())
		}
	}
}

// findSubnet sets n.subnet to the next free subnet.
func (n *Network) findSubnet(ctx context.Context) error {
	taken, err := runIP(ctx, "-o", "-4", "address")
	if err != nil {
		return err
	}
	spaces, err := runIP(ctx, "netns", "list")
	if err != nil {
		return err
	}
	for n.subnet++; n.subnet < 255; n.subnet++ {
		if !strings.Contains(taken, fmt.Sprintf(" 10.213.%d.", n.subnet)) && !strings.Contains(spaces, fmt.Sprintf("kvnet%d-", n.subnet)) {
			return nil
		}
	}
	return errors.New("every subnet of 10.213. is taken")
}

// Attach creates a namespace. It returns the address in it, and the start of a
// command line that runs the rest of it there.
func (n *Network) Attach(ctx context.Context, name string) (address string, enter []string, err error) {
	address, err = n.attach(ctx, name)
	if err != nil {
		return "", nil, fmt.Errorf("namespace of %s: %w", name, err)
	}
	return address, []string{"nsenter", "--net=" + n.Namespace(name), "--"}, nil
}

// Detach removes a namespace, whose processes must have ended. Packets to its address are
// lost from then on. A namespace that is attached later under the same name has another
// address.
func (n *Network) Detach(ctx context.Context, name string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	space := n.namespace(name)
	if _, err := runIP(ctx, "netns", "delete", space); err != nil {
		return err
	}
	n.names = slices.DeleteFunc(n.names, func(attached string) bool { return attached == space })
	return nil
}

// HostAddress returns the address of this machine in the network.
func (n *Network) HostAddress() string { return fmt.Sprintf("10.213.%d.1", n.subnet) }

// Namespace returns the file of a namespace.
func (n *Network) Namespace(name string) string { return "/run/netns/" + n.namespace(name) }

func (n *Network) namespace(name string) string { return fmt.Sprintf("kvnet%d-%s", n.subnet, name) }

func (n *Network) attach(ctx context.Context, name string) (string, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.last++
	p := &port{name: name, address: [4]byte{10, 213, n.subnet, n.last}}
	address := fmt.Sprintf("10.213.%d.%d", n.subnet, n.last)
	device := fmt.Sprintf("kvnet%d-%d", n.subnet, n.last)
	f, err := openTUN(device)
	if err != nil {
		return "", err
	}
	n.files = append(n.files, f)
	ip := []string{}
	if name != Host {
		space := n.namespace(name)
		if _, err := runIP(ctx, "netns", "add", space); err != nil {
			return "", err
		}
		n.names = append(n.names, space)
		if _, err := runIP(ctx, "link", "set", device, "netns", space); err != nil {
			return "", err
		}
		ip = []string{"-n", space}
	}
	for _, args := range [][]string{
		{"address", "add", address + "/24", "dev", device},
		{"link", "set", device, "mtu", "9000", "txqueuelen", "32767", "up"}, // newer kernels reject a longer queue
		{"link", "set", "lo", "up"},
	} {
		if _, err := runIP(ctx, append(ip, args...)...); err != nil {
			return "", err
		}
	}
	p.write = f.Write
	n.board.add(p)
	n.readers.Go(func() { n.read(f, p) })
	return address, nil
}

const maxPacket = 1 << 16

// read forwards the packets from a port until its device is closed.
func (n *Network) read(f *os.File, p *port) {
	buf := make([]byte, maxPacket)
	for {
		size, err := f.Read(buf)
		if err != nil {
			return
		}
		n.board.carry(p, buf[:size])
	}
}

// Shape sets how packets from one name to another are cut, delayed or lost.
func (n *Network) Shape(from, to string, s Shape) error {
	if !n.board.shape(from, to, &s) {
		return fmt.Errorf("there is no link from %q to %q", from, to)
	}
	return nil
}

// Mend ends the effects of Shape. It returns how many packets were affected
// since the last call.
func (n *Network) Mend() int64 { return n.board.mend() }

// Close removes all namespaces and devices. Processes in the namespaces must
// have ended.
func (n *Network) Close() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	var errs []error
	for _, f := range n.files {
		errs = append(errs, f.Close())
	}
	n.readers.Wait()
	if n.files != nil {
		n.board.close()
	}
	for _, name := range n.names {
		_, err := runIP(context.Background(), "netns", "delete", name)
		errs = append(errs, err)
	}
	n.files, n.names = nil, nil
	return errors.Join(errs...)
}

// Lacks returns why this machine cannot create networks, "" if it can. It does
// not call New, because a failure of New is not a property of the machine.
func Lacks(ctx context.Context) string {
	if !hasTUN {
		return "network namespaces need Linux"
	}
	if os.Geteuid() != 0 {
		return "network namespaces need root"
	}
	for _, program := range []string{"ip", "nsenter", "unshare"} {
		if _, err := exec.LookPath(program); err != nil {
			return program + " is not installed"
		}
	}
	tun, err := os.Open("/dev/net/tun")
	if err != nil {
		return err.Error()
	}
	_ = tun.Close()
	if err := exec.CommandContext(ctx, "unshare", "--net", "--mount", "true").Run(); err != nil {
		return "this machine does not allow new network namespaces"
	}
	return ""
}

// runIP runs ip(8) and returns its output.
func runIP(ctx context.Context, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, "ip", args...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return "", fmt.Errorf("ip %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(string(exit.Stderr)))
	}
	return string(out), err
}
