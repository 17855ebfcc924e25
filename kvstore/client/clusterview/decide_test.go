package clusterview

import (
	"crypto/x509"
	"strings"
	"testing"
)

// membersOf has the nodes of each cluster. Cluster R is recovered from one node of A.
var membersOf = map[string][]string{
	"A": {"a1:1", "a2:1", "a3:1"},
	"B": {"b1:1", "b2:1", "b3:1"},
	"R": {"a1:1"},
}

// parseReports reads reports such as "a1=A". "a1=A?" knows no leader, and "a1=!" rejects the token.
func parseReports(line string) []report {
	var reports []report
	for word := range strings.FieldsSeq(line) {
		host, cluster, _ := strings.Cut(word, "=")
		uuid, lacksLeader := strings.CutSuffix(cluster, "?")
		r := report{addr: host + ":1", uuid: uuid, version: 1, hasLeader: !lacksLeader, members: membersOf[uuid]}
		if cluster == "!" {
			r = report{addr: r.addr, err: x509.UnknownAuthorityError{}}
		}
		reports = append(reports, r)
	}
	return reports
}

func TestDecide(t *testing.T) {
	const conflict = "conflict"
	for _, tc := range []struct {
		name, endpoints string
		// checks has the reports of each check. Other addresses are silent.
		checks, want string
	}{
		{"one endpoint is up", "a1 a2", "a2=A", "A at a1 a2"},
		{"all nodes are down", "a1 a2", "a1=A |", "A at a1 a2"},
		{"the endpoint is gone", "a1", "a1=A | a3=A", "A at a3"},
		{"the endpoint returns", "a1", "a1=A | a3=A | a1=A a3=A", "A at a1"},
		{"mixed endpoints", "a1 b1", "a1=A b1=B", conflict},
		{"the wrong endpoint starts later", "a1 b1", "a1=A | a1=A b1=B", conflict},
		{"the wrong endpoint stops", "a1 b1", "a1=A b1=B | a1=A", "A at a1 b1"},
		{"only the wrong endpoint is left", "a1 b1", "a1=A b1=B | b1=B", conflict},
		{"a proxy is reloaded", "p", "p=A | p=B a1=A", "B at p"},
		{"the reload is rolled back", "p", "p=A | p=B a1=A | p=A b1=B", "A at p"},
		{"one of two proxies is reloaded", "p q", "p=A q=A | p=B q=A", conflict},
		{"then the other", "p q", "p=A q=A | p=B q=A | p=B q=B a1=A", "B at p q"},
		{"a proxy has nodes of both", "p", "p=A | p=B p=A p=B", conflict},
		{"the new cluster has another token", "p", "p=A | p=! a1=A", conflict},
		{"an address is reused", "a1 a2", "a1=A a2=A | a1=B a2=A", "A at a2"},
		{"the only endpoint is reused", "a1", "a1=A | a1=B a2=A", "A at a2"},
		{"then the members restart", "a1", "a1=A | a1=B a2=A | a1=B", "A at a1"},
		{"an address is reused during an outage", "a1 a2 a3", "a1=A | a1=B", conflict},
		{"the cluster is recreated", "a1 a2", "a1=A | a1=C a2=C", "C at a1 a2"},
		{"it is recreated node by node", "a1", "a1=A | a1=C a2=A | a1=C a2=C", "C at a1"},
		{"one survivor is recovered", "a1 a2 a3", "a1=A | a1=R", "R at a1 a2 a3"},
		{"then a lost node starts", "a1 a2 a3", "a1=A | a1=R | a1=R a2=A?", "R at a1 a3"},
		{"then the lost quorum starts", "a1 a2 a3", "a1=A | a1=R | a1=R a2=A a3=A", conflict},
	} {
		var endpoints []string
		for host := range strings.FieldsSeq(tc.endpoints) {
			endpoints = append(endpoints, host+":1")
		}
		k := newKnowledge(endpoints)
		var got string
		for check := range strings.SplitSeq(tc.checks, "|") {
			reports := parseReports(check)
			d := k.decide(reports)
			k.apply(d, reports)
			got = d.uuid + " at " + strings.ReplaceAll(strings.Join(k.addresses(reports), " "), ":1", "")
			if d.conflict != nil {
				got = conflict
			}
		}
		if got != tc.want {
			t.Errorf("%s: %s, want %s", tc.name, got, tc.want)
		}
	}
}
