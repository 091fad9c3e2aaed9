package cli

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/diagnosis"
)

// TargetWords are what screens call a cluster.
type TargetWords struct {
	Lab      string // the ID of its lab; empty if the user knows of none
	Kind     string // such as "docker lab"
	Subject  string // its lab, or its hosts
	Adoption string // a line that says what the lab may do to an adopted cluster
}

// WordsFor chooses the words by the way in which the user has named the cluster.
func WordsFor(c *lab.Cluster) TargetWords {
	if c.Spec.IsDirect() {
		return TargetWords{Kind: "existing cluster", Subject: cmp.Or(c.Spec.Adopt.Direct.Title, lab.JoinFirst(c.Names(), 5))}
	}

	words := TargetWords{Lab: c.ID, Kind: c.Driver + " lab", Subject: c.Title()}
	if c.Spec.IsAdopted() {
		allowed := "changes allowed"
		if c.Spec.IsReadOnly() {
			allowed = "read-only"
		}
		words.Kind = "adopted cluster"
		words.Adoption = "adopted: " + c.Spec.Adopt.Name + ", " + allowed + "\n"
	}
	return words
}

// NextCommands turns the commands that help in a lab into those for this cluster.
func (a *App) NextCommands(c *lab.Cluster, inLab []lab.Advice) []lab.Advice {
	if len(inLab) > 0 && c.Spec.IsDirect() {
		return []lab.Advice{a.Aim(diagnosis.Recover())}
	}
	return inLab
}

// Aim adds the flags with which an advised command reaches the existing cluster of the running one, and logs in to it.
// Advice for another place stays as it is.
func (a *App) Aim(advice lab.Advice) lab.Advice { return a.AimAtLab(advice, "") }

// AimAtLab is Aim that also repeats the name of a lab, if one was typed.
func (a *App) AimAtLab(advice lab.Advice, labName string) lab.Advice {
	if advice.Place != lab.PlaceCluster || hasAnyFlag(advice.Argv, "lab") || a.Root == nil {
		return advice
	}
	advised, _, err := a.Root.Find(advice.Argv[1:])
	if err != nil {
		return advice
	}
	if advised.Annotations[worksDirectly] != "" {
		advice = advice.With(a.listTargetFlags(advised, advice.Argv)...)
		advice.Argv = replaceLackingWay(advised, advice.Argv)
	}
	if labName == "" || advised.Flag("lab") == nil || hasAnyFlag(advice.Argv, "inventory", "endpoints") {
		return advice
	}
	return advice.With("--lab", labName)
}

// replaceLackingWay asks for an inventory if an advised command doesn't take the flag by which the running one has reached the cluster.
// Without any such flag, it would work on a lab.
func replaceLackingWay(advised *cobra.Command, words []string) []string {
	lacks := func(flag string) bool { return hasAnyFlag(words, flag) && advised.Flags().Lookup(flag) == nil }
	if !lacks("endpoints") && !lacks(statefulSetFlag) {
		return words
	}
	for _, flag := range []string{"endpoints", statefulSetFlag, "context", "kubeconfig", toolImageFlag, "cacert", "cert", "key"} {
		words = WithoutFlag(words, "--"+flag)
	}
	return append(words, "--inventory", "FILE")
}

// AimAll is AimAtLab for each line.
func (a *App) AimAll(all []lab.Advice, labName string) (aimed []lab.Advice) {
	for _, advice := range all {
		aimed = append(aimed, a.AimAtLab(advice, labName))
	}
	return aimed
}

// listTargetFlags returns the flags that the words of an advised command lack.
func (a *App) listTargetFlags(advised *cobra.Command, words []string) (flags []string) {
	// The paths of certificates are on the hosts for one way, and on this machine for the other.
	switch {
	case a.isOnHosts() && !hasAnyFlag(words, "endpoints"):
		if !hasAnyFlag(words, "inventory", statefulSetFlag) {
			flags = a.Existing.site.Bare().Spec.Target().Flags
		}
	case a.hasTyped("endpoints") && advised.Flags().Lookup("endpoints") != nil && !hasAnyFlag(words, "inventory"):
		if !hasAnyFlag(words, "endpoints") {
			urls, _ := a.Command.Flags().GetStringSlice("endpoints") // With a flag of another type there are none.
			flags = []string{"--endpoints", strings.Join(urls, ",")}
		}
		if a.flag(skipVerifyFlag) == "true" && !hasAnyFlag(words, skipVerifyFlag) {
			flags = append(flags, "--"+skipVerifyFlag)
		}
	default:
		return nil
	}
	return append(flags, a.listAccess(advised, words)...)
}

// listAccess repeats the certificates and the login that were typed, but never a password.
func (a *App) listAccess(advised *cobra.Command, words []string) (flags []string) {
	for _, name := range []string{"cacert", "cert", "key", "user", "password-file"} {
		wasGiven := a.hasTyped(name) && a.isAccessFlag(a.Command, name)
		isLacking := a.isAccessFlag(advised, name) && !hasAnyFlag(words, name)
		if !wasGiven || !isLacking {
			continue
		}
		value := a.flag(name)
		if name == "user" {
			value, _, _ = strings.Cut(value, ":")
		}
		flags = append(flags, "--"+name, value)
	}
	if a.isAccessFlag(advised, caKeyFlag) && !hasAnyFlag(words, caKeyFlag) {
		for _, file := range a.listCAKeys() {
			flags = append(flags, "--"+caKeyFlag, file)
		}
	}
	return flags
}

// isAccessFlag tells a flag for the way to the cluster from a command's own flag of the same name.
func (a *App) isAccessFlag(cmd *cobra.Command, name string) bool {
	flag := cmd.Flags().Lookup(name)
	if flag == nil {
		return false
	}
	isLogin := name == "user" || name == "password-file"
	if isLogin && a.isOnHosts() && a.hasTyped("user") { // A restore has its own two, with which it also reaches the cluster.
		return true
	}
	group := flag.Annotations[flagGroup]
	return slices.Contains(group, ExistingFlags) || slices.Contains(group, endpointFlags) && !a.isOnHosts()
}

func (a *App) hasTyped(flag string) bool { return a.Command != nil && a.Command.Flags().Changed(flag) }

func hasAnyFlag(words []string, names ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool {
		flag, _, _ := strings.Cut(word, "=")
		name, isFlag := strings.CutPrefix(flag, "--")
		return isFlag && slices.Contains(names, name)
	})
}
