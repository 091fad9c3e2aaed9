package backup

import (
	"os"
	"path/filepath"

	"github.com/etcdrill/etcdrill/lab"
)

// ListLeftovers lists the temporary files of killed processes: in the system's directory for such files, and in the labs and
// clusters below root. They may hold a whole database.
func ListLeftovers(root string) (files []string) {
	dirs := []string{os.TempDir()}
	for _, kind := range listPaths(root) {
		for _, cluster := range listPaths(kind) {
			dirs = append(dirs, cluster, filepath.Join(cluster, lab.BackupsDir))
		}
	}
	for _, dir := range dirs {
		for _, file := range listPaths(dir) {
			if orphaned(filepath.Base(file)) {
				files = append(files, file)
			}
		}
	}
	return files
}

// listPaths returns nothing for what is no readable directory.
func listPaths(dir string) (paths []string) {
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		paths = append(paths, filepath.Join(dir, entry.Name()))
	}
	return paths
}
