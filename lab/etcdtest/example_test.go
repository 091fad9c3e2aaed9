package etcdtest_test

import (
	"fmt"
	"testing"

	"github.com/etcdrill/etcdrill/lab/etcdtest"
)

// A test gives each client its own endpoints, and breaks the lab. Later releases keep all that this example uses.
func Example() {
	var t *testing.T // In a test, this is its argument.

	lab := etcdtest.Start(t, "--members=5", "--control-planes=1")
	for _, endpoint := range lab.Endpoints("web") {
		fmt.Println("connect to", endpoint)
	}
	user, password := lab.Login("web")
	fmt.Println("log in as " + user + " with " + password)
	fmt.Println("kubectl --kubeconfig " + lab.Kubeconfig("operator"))
	for _, variable := range lab.Env("worker") {
		fmt.Println("export " + variable)
	}

	heal := lab.Break("cut", "web")
	heal()

	t.Run("a leader is elected", func(t *testing.T) { printLeader(lab.For(t)) })
}

func printLeader(lab *etcdtest.Lab) {
	fmt.Println(string(lab.Run("check", "leader")))
}
