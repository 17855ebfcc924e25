package localcluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"
)

// dockerTimeout limits a Docker command that builds nothing.
const dockerTimeout = time.Minute

// project is a Compose project of its own, whose containers are the nodes of a cluster.
//
// The process of such a node is "docker start --attach". It prints the log of the container, and
// ends with its exit code.
type project struct {
	name string
	// compose begins the command line of each Compose command.
	compose []string
	env     []string
}

// createContainers creates a container for each node, which publishes the node's ports.
func (c *Cluster) createContainers(ctx context.Context) error {
	p := &project{name: fmt.Sprintf("kvfaults%d", os.Getpid()), env: slices.Clone(c.options.Env)}
	if err := p.findCompose(ctx, c.options.ComposeFile); err != nil {
		return err
	}
	c.project = p
	create := []string{"up", "--no-start"}
	for i, n := range c.nodes {
		create = append(create, n.ID)
		for name, addr := range map[string]string{"NODE": n.HTTPAddr, "REDIS": n.RESPAddr, "REDIS_CLUSTER": n.RESPClusterAddr} {
			_, port, _ := net.SplitHostPort(addr)
			p.env = append(p.env, fmt.Sprintf("%s_%d_PORT=%s", name, i+1, port))
		}
	}
	if _, err := p.run(ctx, p.compose, create...); err != nil {
		return err
	}
	for _, n := range c.nodes {
		id, err := p.run(ctx, p.compose, "ps", "-a", "-q", n.ID)
		if err != nil {
			return err
		}
		n.container = &container{project: p, id: id}
		n.command = []string{"docker", "start", "--attach", id}
	}
	return nil
}

// findCompose checks whether docker compose or docker-compose is installed.
func (p *project) findCompose(ctx context.Context, file string) error {
	if _, err := p.run(ctx, []string{"docker"}, "info"); err != nil {
		return fmt.Errorf("no Docker engine is available: %w", err)
	}
	for _, command := range [][]string{{"docker", "compose"}, {"docker-compose"}} {
		if _, err := p.run(ctx, command, "version"); err == nil {
			p.compose = append(command, "-p", p.name, "-f", file)
			return nil
		}
	}
	return errors.New("neither docker compose nor docker-compose is installed")
}

// run runs a command with more arguments, and returns its standard output.
func (p *project) run(ctx context.Context, command []string, args ...string) (string, error) {
	line := slices.Concat(command, args)
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Env = p.env
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", strings.Join(line, " "), err, strings.TrimSpace(stderr.String()))
	}
	return strings.TrimSpace(string(out)), nil
}

// runBriefly is like run, within [dockerTimeout].
func (p *project) runBriefly(command []string, args ...string) error {
	ctx, cancel := context.WithTimeout(context.Background(), dockerTimeout)
	defer cancel()
	_, err := p.run(ctx, command, args...)
	return err
}

// remove removes the containers, networks and volumes.
func (p *project) remove() error {
	return p.runBriefly(p.compose, "down", "-v", "--remove-orphans", "-t", "1")
}

// container is the container of a node.
type container struct {
	project *project
	id      string
}

// signalCommands has the Docker command that has the effect of each signal.
var signalCommands = map[syscall.Signal]string{
	syscall.SIGKILL: "kill",
	syscall.SIGTERM: "stop",
	syscall.SIGSTOP: "pause",
	syscall.SIGCONT: "unpause",
}

// docker runs a Docker command on the container.
func (c *container) docker(args ...string) error {
	return c.project.runBriefly([]string{"docker"}, append(args, c.id)...)
}

func (c *container) disconnect() error {
	return c.docker("network", "disconnect", "-f", c.project.name+"_default")
}

// connect reconnects the container under the name by which the other nodes find it.
func (c *container) connect(name string) error {
	return c.docker("network", "connect", "--alias", name, c.project.name+"_default")
}
