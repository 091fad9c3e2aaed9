package lab

import "context"

// SettingsSource stands for the files in which the owner of an adopted member keeps its settings, such as a unit and its
// EnvironmentFile. Settings have their keys in a configuration file.
type SettingsSource interface {
	// Preview says what Write would do to those files, in lines for a plan, or refuses with a *Failure. It changes nothing.
	// isEmpty says that the member will start without data.
	Preview(ctx context.Context, all map[string]string, isEmpty bool) ([]string, error)
	// Write gives the next start the settings of a configuration file. To undo that, put the old Etcd.Config back.
	Write(ctx context.Context, text []byte) error
	// ReadRunning returns the settings of the running process.
	ReadRunning(ctx context.Context) (map[string]string, error)
}
