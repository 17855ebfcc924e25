package objects_test

import (
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/objects"
)

type invoice struct{ Sent time.Time }

var (
	invoices = objects.Define[invoice](objects.NewApp(), "invoice")
	remind   = objects.Method(invoices, "remind", func(*objects.Call, *invoice, string) (objects.None, error) {
		return objects.None{}, nil
	})
)

func sendInvoice(c *objects.Call, i *invoice, address string) (objects.None, error) {
	i.Sent = c.Now()
	remind.Schedule(c, 48*time.Hour, c.ID(), address)
	return objects.None{}, nil
}

// A unit test runs the function of a method without a node.
func ExampleNewCall() {
	c := objects.NewCall("invoice-7", time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC))
	var i invoice
	_, err := sendInvoice(c, &i, "ann@example.com")
	fmt.Println(i.Sent.Year(), err)
	fmt.Println(remind.Scheduled(c))
	// Output:
	// 2030 <nil>
	// [{48h0m0s invoice-7 ann@example.com}] <nil>
}
