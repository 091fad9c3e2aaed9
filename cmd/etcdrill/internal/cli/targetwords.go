package cli

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/inspect/diagnosis"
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

// NextCommand turns the command that helps in a lab into one for this cluster. It is empty if that one is.
func (a *App) NextCommand(c *lab.Cluster, inLab string) string {
	if inLab != "" && c.Spec.IsDirect() {
		return a.OnTarget(diagnosis.Recover)
	}
	return inLab
}

var quotedCommand = regexp.MustCompile("`etcdrill [^`]*`")

// Retarget applies OnTarget to the commands that a message has in backquotes.
func (a *App) Retarget(text string) string {
	return quotedCommand.ReplaceAllStringFunc(text, func(quoted string) string {
		return "`" + a.OnTarget(strings.Trim(quoted, "`")) + "`"
	})
}

// OnTarget adds the flags with which an advised command reaches the existing cluster of the running one, and logs in to it.
// Any other line stays as it is.
func (a *App) OnTarget(line string) string {
	command, comment, hasComment := strings.Cut(line, " # ")
	words := strings.Fields(command)
	advised := a.findAdvised(words)
	if advised == nil || advised.Annotations[worksDirectly] == "" {
		return line
	}

	flags := a.listTargetFlags(advised, words)
	if len(flags) == 0 {
		return line
	}
	command = strings.TrimRight(command, " ") + " " + lab.Quote(flags)
	if hasComment {
		return command + "  # " + comment
	}
	return command
}

// OnNamedTarget is OnTarget that also repeats the name of a lab, if one was typed. The line may have several commands.
func (a *App) OnNamedTarget(line, name string) string {
	commands := strings.Split(line, " && ")
	for i, command := range commands {
		commands[i] = a.OnTarget(command)
		words := strings.Fields(command)
		if name == "" || hasAnyFlag(words, "inventory", "endpoints") || slices.Contains(words, "#") {
			continue
		}
		if advised := a.findAdvised(words); advised != nil && advised.Flag("lab") != nil {
			commands[i] += " " + lab.Quote([]string{"--lab", name})
		}
	}
	return strings.Join(commands, " && ")
}

// findAdvised returns nil unless the words are a command of ours to which flags may be added.
func (a *App) findAdvised(words []string) *cobra.Command {
	if len(words) < 2 || words[0] != "etcdrill" || hasAnyFlag(words, "confirm", "lab") || a.Root == nil {
		return nil
	}
	advised, rest, err := a.Root.Find(words[1:])
	if err != nil {
		return nil
	}

	// The arguments of these commands are files or hosts, which take the place of the target.
	hasArgument := len(rest) > 0 && !strings.HasPrefix(rest[0], "-")
	if hasArgument && slices.Contains([]string{"salvage", "history", "recover"}, advised.Name()) {
		return nil
	}
	return advised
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
	return flags
}

// isAccessFlag tells a flag for the way to the cluster from a command's own flag of the same name.
func (a *App) isAccessFlag(cmd *cobra.Command, name string) bool {
	flag := cmd.Flags().Lookup(name)
	if flag == nil {
		return false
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
