package resp

import (
	"fmt"
	"testing"
)

func TestGatewaysOfBothFamilies(t *testing.T) {
	const zero = "00000000000000000000000000000000"
	got := parseGateways(
		"Iface Destination Gateway Flags\ntun0 00000000 00000000 0001\neth0 00000000 010011AC 0003\neth0 0000000A 020011AC 0003\n",
		zero+" 00 "+zero+" 00 fd000000000000000000000000000001 00000400\n"+zero+" 00 "+zero+" 00 "+zero+" ffffffff\n"+
			"fd010000000000000000000000000000 40 "+zero+" 00 fd000000000000000000000000000002 00000400\n")
	if fmt.Sprint(got) != "[172.17.0.1 fd00::1]" {
		t.Errorf("got %v", got)
	}
}
