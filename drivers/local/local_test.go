package local_test

import (
	"os"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/drivertest"
	"github.com/etcdrill/etcdrill/drivers/local"
	"github.com/etcdrill/etcdrill/drivers/local/tools"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

func newDriver() lab.Driver { return local.New(local.Options{}) }

func TestMain(m *testing.M) {
	if handled, code := tools.Main(os.Args); handled {
		os.Exit(code)
	}
	os.Exit(drivertest.Main(m, newDriver))
}

//test:needs labs
func TestDriver(t *testing.T) {
	testenv.SkipIfQuick(t)
	drivertest.Run(t, newDriver)
}
