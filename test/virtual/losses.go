package virtual

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

// judgeLosses checks that each acknowledged key is either readable, or reported as lost and exportable.
// Keys may be missing only if a disk has lost them, and a second node was late or lost data too.
func (d *disaster) judgeLosses() {
	if len(d.damaged) == 0 || len(d.damaged)+len(d.absent) < 2 {
		for partition := range d.shape.partitions {
			d.demandArchive(partition)
		}
		d.forbidCertainLosses()
		return
	}
	var missing []string
	for partition := range d.shape.partitions {
		missing = append(missing, d.readArchive(partition)...)
	}
	if len(missing) == 0 {
		return
	}
	if err := await.Poll(servedWithin, func() error { return d.checkQuarantine(missing) }); err != nil {
		d.fail(check.Lost, "the archive", "%d acknowledged keys are missing, and %v", len(missing), err)
	}
	d.story.tell("the status reports the loss, and all %d missing keys can be exported", len(missing))
}

// checkQuarantine returns an error unless the status warns, and the quarantined replicas have the keys.
func (c *campaign) checkQuarantine(keys []string) error {
	var quarantine api.Quarantine
	if err := c.adminGet(kvwire.PathQuarantine, &quarantine); err != nil {
		return err
	}
	values := map[string][]byte{}
	for _, replica := range quarantine.Replicas {
		if err := c.exportLostWrites(replica.ID, values); err != nil {
			return err
		}
	}
	for _, key := range keys {
		if !bytes.Equal(values[key], archivedValue(key)) {
			return fmt.Errorf("%s is in none of the quarantined replicas %v", key, quarantine.Replicas)
		}
	}
	status, err := c.adminClient().Status(c.t.Context())
	if err != nil {
		return err
	}
	reportsLoss := func(w api.Warning) bool { return strings.Contains(w.Message, "kvctl quarantine") }
	if !slices.ContainsFunc(status.Warnings, reportsLoss) {
		return errors.New("the status does not report it")
	}
	return nil
}

// exportLostWrites adds the archived keys that only a quarantined replica has to values.
func (c *campaign) exportLostWrites(replica string, values map[string][]byte) error {
	path := kvwire.PathQuarantine + "/" + replica + kvwire.QuarantineItems
	var cursor int64
	for {
		var page api.QuarantinePage
		query := fmt.Sprintf("?%s=true&%s=%d", kvwire.QueryChanged, kvwire.QueryCursor, cursor)
		if err := c.adminGet(path+query, &page); err != nil {
			return err
		}
		for _, item := range page.Items {
			if item.Database == archiveDatabase {
				values[string(item.Key)] = item.Value
			}
		}
		if page.Next == 0 {
			return nil
		}
		cursor = page.Next
	}
}

// forbidCertainLosses reports replicas with committed writes that their partitions lack.
func (c *campaign) forbidCertainLosses() {
	var quarantine api.Quarantine
	if err := c.adminGet(kvwire.PathQuarantine, &quarantine); err != nil {
		c.story.found(Unserved, "the quarantine", "%v", err)
	}
	for _, replica := range quarantine.Replicas {
		if replica.Loss == kvwire.LossCertain {
			c.story.found(check.Lost, replica.ID, "it is quarantined with committed writes, but no fault allows a loss")
		}
	}
}

// adminGet sends a GET with all permissions, and decodes the response.
func (c *campaign) adminGet(path string, response any) error {
	var login identity.Login
	if c.shape.secure {
		login.JoinToken = joinToken
	}
	return c.newHTTP(c.t, login).call(c.t.Context(), c.members[0], http.MethodGet, path, nil, response)
}
