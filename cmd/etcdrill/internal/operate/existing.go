package operate

import (
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/recovery/readdress"
)

// nameSpares tells which hosts of the inventory an operation may make members.
func (a commands) nameSpares(op operation.Operation) {
	if a.Existing == nil {
		return
	}
	for _, f := range drill.Fields(op) {
		if !namesSpares(f) {
			continue
		}
		a.Existing.Named = append(a.Existing.Named, strings.FieldsFunc(f.String(), func(r rune) bool { return strings.ContainsRune(", []", r) })...)
		a.Existing.AnySpare = a.Existing.AnySpare || f.Key == "with" && (f.Empty() || f.String() == "spare")
	}
}

func namesSpares(f drill.Field) bool {
	isNames := f.Type == "list" || f.Type == "selector"
	return isNames && slices.Contains([]string{"with", "to", "hosts"}, f.Key)
}

// maySign tells whether an operation may need the CA key: for a new member, or for new addresses.
func maySign(op operation.Operation) bool {
	_, moves := op.(*readdress.Readdress)
	return moves || op != nil && slices.ContainsFunc(drill.Fields(op), namesSpares)
}

// confirmLoss is operation.Options.ConfirmLoss. On an existing cluster the plan has that loss, unless it arises later.
func (a commands) confirmLoss(given *bool) func(string) error {
	return func(writes string) error {
		a.Say("the rollback gives up %s", writes)
		return a.Consent("Roll back and give up these writes?", "--lose-writes", *given)
	}
}
