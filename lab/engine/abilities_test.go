package engine_test

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/metrics"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

func listAbilities() []reflect.Type {
	return []reflect.Type{
		reflect.TypeFor[lab.Action](), reflect.TypeFor[lab.Fault](), reflect.TypeFor[lab.Check](),
		reflect.TypeFor[lab.Validator](), reflect.TypeFor[lab.DrillValidator](), reflect.TypeFor[lab.CapabilityUser](),
		reflect.TypeFor[lab.ImpactDeclarer](), reflect.TypeFor[lab.CommandShower](), reflect.TypeFor[lab.PasswordUser](),
		reflect.TypeFor[lab.SettingsChanger](), reflect.TypeFor[lab.AppStep](), reflect.TypeFor[lab.UserCommand](),
		reflect.TypeFor[lab.LocalStep](), reflect.TypeFor[lab.Preparer](), reflect.TypeFor[lab.SelfLimiter](),
		reflect.TypeFor[lab.FailureTolerator](), reflect.TypeFor[lab.InputReader](), reflect.TypeFor[lab.TargetLister](),
		reflect.TypeFor[lab.SlowProver](), reflect.TypeFor[lab.LateStarter](), reflect.TypeFor[lab.EndFinder](),
		reflect.TypeFor[lab.SteadyCheck](), reflect.TypeFor[lab.ZeroMarker](), reflect.TypeFor[etcd.KeyNamer](),
		reflect.TypeFor[metrics.Querier](), reflect.TypeFor[operation.Operation](), reflect.TypeFor[json.Marshaler](),
		reflect.TypeFor[lab.HistoryCheck](),
	}
}

// findStrayMethods returns the exported methods of a step that belong to none of the interfaces that it implements.
func findStrayMethods(step any) []string {
	calledByCommands := []string{"CheckRules", "List", "Monitor", "Plan", "PruneAfter", "Read"}
	var stray []string
	stepType := reflect.TypeOf(step)
	for method := range stepType.Methods() {
		belongs := slices.ContainsFunc(listAbilities(), func(ability reflect.Type) bool {
			_, has := ability.MethodByName(method.Name)
			return has && stepType.Implements(ability)
		})
		if !belongs && !slices.Contains(calledByCommands, method.Name) {
			stray = append(stray, method.Name)
		}
	}
	return stray
}

func TestStepMethodsBelongToInterfaces(t *testing.T) {
	catalog := engine.NewCatalog()
	var steps []any
	for _, newAction := range catalog.Do {
		steps = append(steps, newAction())
	}
	for _, newFault := range catalog.Break {
		steps = append(steps, newFault())
	}
	for _, newCheck := range catalog.Check {
		steps = append(steps, newCheck())
	}
	for _, step := range steps {
		for _, method := range findStrayMethods(step) {
			t.Errorf("%T.%s is in no interface of lab/abilities.go, so the engine never calls it: check its name and signature", step, method)
		}
	}
}

type misspelt struct{}

func (misspelt) Valid() error    { return nil }
func (misspelt) StartLate() bool { return true }
func (misspelt) Impact() string  { return "" }

func TestMisspeltAbilityIsFound(t *testing.T) {
	if got := findStrayMethods(misspelt{}); !slices.Equal(got, []string{"Impact", "StartLate"}) {
		t.Errorf("stray methods: %q", got)
	}
}
