package found

import (
	"path"
	"slices"
	"strings"
)

// cutRun finds the command of etcd in the arguments of `docker run`, and keeps the mounts and variables of its
// container. The command must be there: without it, only the image knows what runs.
func (s *Command) cutRun(args []string) ([]string, error) {
	inner := Command{Dir: "/", MakesContainer: true, Files: s.Files}
	image := false
	entrypoint := ""
	for i := 0; i < len(args); i++ {
		option, value, whole := strings.Cut(args[i], "=")
		switch {
		case image && IsEtcdName(path.Base(args[i])):
			*s = inner
			return slices.DeleteFunc(slices.Clone(args[i:]), func(word string) bool { return word == "" }), nil
		case image:
			return nil, ErrNoEtcd
		case !strings.HasPrefix(option, "-") && IsEtcdName(path.Base(entrypoint)):
			inner.Image = args[i]
			*s = inner
			return append([]string{entrypoint}, args[i+1:]...), nil
		case !strings.HasPrefix(option, "-"):
			image = true
			inner.Image = args[i]
		case !whole && i+1 < len(args) && !slices.Contains([]string{"--rm", "-d", "--detach", "-i", "-t", "-it", "--init", "--privileged", "--read-only", "--replace"}, option):
			i++
			value = args[i]
		}
		switch option {
		case "-v", "--volume", "--mount", "--tmpfs":
			inner.Mounts = append(inner.Mounts, parseMountOption(option, value))
		case "-e", "--env":
			if !strings.Contains(value, "=") {
				value += "=" + s.Variable(value)
			}
			inner.Env = append(inner.Env, value)
		case "--env-file":
			if value == ownVariables {
				inner.Env = slices.Concat(s.Env, inner.Env)
			} else {
				inner.envFiles = append(inner.envFiles, value)
			}
		case "--entrypoint":
			entrypoint = value
		}
	}
	return nil, ErrNoEtcd
}

// parseMountOption reads a mount of `docker run`. Only the engine knows where the host has a volume.
func parseMountOption(option, value string) (m Mount) {
	switch f := strings.Split(value, ":"); {
	case option == "--mount":
		for field := range strings.SplitSeq(value, ",") {
			switch key, dir, _ := strings.Cut(field, "="); strings.ToLower(key) {
			case "source", "src":
				m.Host = dir
			case "target", "destination", "dst":
				m.Inside = dir
			}
		}
	case option == "--tmpfs" || len(f) == 1 || !path.IsAbs(f[1]):
		m.Inside = f[0]
	default:
		m.Host, m.Inside = f[0], f[1]
	}
	if !path.IsAbs(m.Host) {
		m.Host = ""
	}
	m.Inside = path.Clean(m.Inside)
	return m
}
