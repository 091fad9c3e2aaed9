package cli

import (
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/etcdrill/etcdrill/lab/drill"
)

// UnifySpellings lets a command and those below it take durations as drill files have them, and a moment after --until or --to.
func UnifySpellings(c *cobra.Command) {
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() == "duration" {
			f.Value = durationValue{f.Value}
		}
	})

	switch {
	case c.Name() == "revert":
		addFlagAlias(c, "until", "to")
	case slices.Contains([]string{"history", "restore", "salvage", "undelete"}, c.Name()):
		addFlagAlias(c, "to", "until")
	}
	for _, sub := range c.Commands() {
		UnifySpellings(sub)
	}
}

// addFlagAlias does nothing unless the command has the flag, and has no other use for the alias.
func addFlagAlias(c *cobra.Command, alias, flag string) {
	if c.Flags().Lookup(flag) == nil || c.Flags().Lookup(alias) != nil {
		return
	}
	c.Flags().SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if name == alias {
			name = flag
		}
		return pflag.NormalizedName(name)
	})
}

// durationValue is a duration flag that also takes 1d and "5 minutes".
type durationValue struct{ pflag.Value }

func (v durationValue) Set(text string) error {
	if d, err := drill.ParseDuration(text); err == nil {
		text = d.String()
	}
	return v.Value.Set(text)
}
