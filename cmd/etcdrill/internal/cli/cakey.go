package cli

import (
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/base/pki"
)

const caKeyFlag = "ca-key"

// AllowCAKey adds --ca-key to a command that may sign certificates.
func AllowCAKey(cmd *cobra.Command) {
	const usage = "`file` on this machine with the CA key, if no host has it; it stays here (repeat for several CAs)"
	cmd.Flags().StringArray(caKeyFlag, nil, usage)
	GroupFlag(cmd.Flags().Lookup(caKeyFlag), ExistingFlags)
}

// listCAKeys returns the files as they were typed.
func (a *App) listCAKeys() []string {
	files, _ := a.Command.Flags().GetStringArray(caKeyFlag) // A command without the flag has none.
	return files
}

// readCAKeys returns absolute paths, because the operation may be resumed in another directory.
func (a *App) readCAKeys() (files []string, err error) {
	for _, typed := range a.listCAKeys() {
		file, err := filepath.Abs(typed)
		if err == nil {
			err = pki.CheckKeyFile(file)
		}
		if err != nil {
			return nil, exit.Usagef("--%s %s: %s", caKeyFlag, typed, err)
		}
		files = append(files, file)
	}
	return files, nil
}
