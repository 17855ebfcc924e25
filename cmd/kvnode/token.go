package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"syscall"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/cli"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// tokenFile is the name of the file with the token in the data directory.
const tokenFile = "join-token"

// rereadToken is how often the file with the token is read.
const rereadToken = time.Second

// findToken sets the token of the cluster, which may be empty if no address is exposed
// beyond loopback. JoinTokenFile is empty afterwards if the token is from elsewhere.
func (c *config) findToken(exposed bool) error {
	named := c.JoinTokenFile != ""
	if !named {
		c.JoinTokenFile = filepath.Join(c.control.DataDir, tokenFile)
	}
	if c.control.Insecure || c.control.Token != "" {
		if c.control.Insecure && (named || c.control.Token != "") {
			return errors.New("INSECURE: it cannot be combined with a token: leave one of them out")
		}
		c.JoinTokenFile = ""
		return nil
	}
	token, err := c.readToken()
	// If the data directory cannot be used, a later check says so.
	missing := errors.Is(err, fs.ErrNotExist) || !named && errors.Is(err, syscall.ENOTDIR)
	switch {
	case missing && (named || exposed && (c.control.Bootstrap || c.control.Grow)):
		c.createsToken, token, err = true, identity.NewToken(), nil
	case missing && exposed:
		return fmt.Errorf("JOIN_TOKEN is missing: set it to the cluster's join token, which the first node keeps in the file %s of its data directory", tokenFile)
	case missing:
		c.JoinTokenFile = ""
		return nil
	case err == nil && token == "" && exposed:
		err = fmt.Errorf("%s is empty: write the join token into it", c.JoinTokenFile)
	}
	if err != nil {
		return fmt.Errorf("JOIN_TOKEN_FILE: %w", err)
	}
	c.control.Token = token
	return nil
}

func (c *config) readToken() (string, error) {
	r, err := cli.FromTokenFile(c.JoinTokenFile)
	if err != nil {
		return "", err
	}
	return c.valueOf(r)
}

// createToken writes the new token to its file. If several nodes with the same file start
// at once, all of them use the token of the first one.
func (c *config) createToken() error {
	if !c.createsToken {
		return nil
	}
	err := saveFile(c.JoinTokenFile, c.control.Token+"\n", durablefs.CreateFile)
	if errors.Is(err, fs.ErrExist) {
		c.control.Token, err = c.readToken()
	}
	return err
}

// followToken replaces the token whenever the file changes, until the context ends.
func (c *config) followToken(ctx context.Context, ck *clusterkit.ClusterKit, log *slog.Logger) {
	current, seen := c.control.Token, ""
	for {
		if sleep.For(ctx, rereadToken) != nil {
			return
		}
		r, err := cli.FromTokenFile(c.JoinTokenFile)
		if err != nil || r.Literal == "" || r.Literal == seen {
			continue // a file that is being replaced may be missing or empty
		}
		seen = r.Literal
		token, err := r.Value, r.Err
		if err == nil && token != current {
			err = ck.SetToken(token)
		}
		if err != nil {
			log.Warn("the new token cannot be used", "file", c.JoinTokenFile, "error", err)
			continue
		}
		if token != current {
			log.Info("token replaced", "file", c.JoinTokenFile)
		}
		current = token
	}
}
