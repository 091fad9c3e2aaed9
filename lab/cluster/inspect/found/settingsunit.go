package found

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/google/shlex"
)

// serviceSection has the values of each key of [Service], in the order of the file.
type serviceSection map[string][]string

// parseServiceSection reads a unit file, a drop-in, or both as `systemctl cat` prints them.
func parseServiceSection(text string) serviceSection {
	section := serviceSection{}
	isInside := false
	for line := range strings.Lines(continuation.ReplaceAllString(commentLine.ReplaceAllString(text, ""), " ")) {
		key, value, hasValue := strings.Cut(strings.TrimSpace(line), "=")
		key, value = strings.TrimSpace(key), strings.TrimSpace(value)
		switch {
		case strings.HasPrefix(key, "["):
			isInside = strings.EqualFold(key, "[Service]")
		case !isInside || !hasValue:
		case value == "":
			delete(section, key)
		default:
			section[key] = append(section[key], value)
		}
	}
	return section
}

var (
	commentLine  = regexp.MustCompile(`(?m)^[ \t]*[#;].*\n?`)
	continuation = regexp.MustCompile(`\\[ \t]*\n`)
	specifier    = regexp.MustCompile(`%[A-Za-z]`)
)

func (s serviceSection) last(key string) string {
	if values := s[key]; len(values) > 0 {
		return values[len(values)-1]
	}
	return ""
}

// splitWords reads the quotes of a line. What a specifier such as %H stands for is unknown.
func splitWords(key, line string) ([]string, error) {
	words, err := shlex.Split(specifier.ReplaceAllString(line, unknownMark))
	if err != nil {
		return nil, fmt.Errorf("%s: a quote is not closed", key)
	}
	return words, nil
}

func parseUnitSettings(text string) (f SettingsFile, _ error) {
	section := parseServiceSection(text)
	command, err := section.readStart()
	if err != nil {
		return f, err
	}
	f, err = command.readStartAsSettings()
	f.Version = readImageVersion(section.last("ExecStart"))
	f.Limits = Limits{CPU: showShare(section.last("CPUQuota"))}
	if memory := cmp.Or(section.last("MemoryMax"), section.last("MemoryLimit")); memory != "" && memory != "infinity" {
		f.Limits.Memory = showBinarySize(memory)
	}

	f.Limits = cmp.Or(readRunLimits(command.Argv), f.Limits)
	f.HasCommand = section.last("ExecStart") != ""

	var files []string
	for _, file := range section["EnvironmentFile"] {
		files = append(files, strings.TrimPrefix(file, "-"))
	}
	f.leaveOut(otherFiles, files)
	f.leaveOut("Keys of the unit",
		listOtherKeys(section, "ExecStart", "Environment", "UnsetEnvironment", "EnvironmentFile", "CPUQuota", "MemoryMax", "MemoryLimit"))
	return f, err
}

func (s serviceSection) readStart() (command Command, _ error) {
	for _, line := range s["Environment"] {
		variables, err := splitWords("Environment", line)
		if err != nil {
			return command, err
		}
		command.Env = append(command.Env, variables...)
	}
	for name := range strings.FieldsSeq(strings.Join(s["UnsetEnvironment"], " ")) {
		command.Env = slices.DeleteFunc(command.Env, func(variable string) bool { return hasVariable([]string{variable}, name) })
	}
	words, err := splitWords("ExecStart", strings.TrimLeft(s.last("ExecStart"), "-+!:"))
	if err != nil {
		return command, err
	}
	if !strings.Contains(strings.ToLower(fmt.Sprint(words, command.Env, s["EnvironmentFile"])), "etcd") {
		return command, errors.New("it is a unit that neither starts etcd nor has variables for it")
	}

	marked := Command{Argv: words}
	marked.Env = append(marked.markUnsetVariables(), command.Env...)
	for _, word := range marked.replaceVariables(words) {
		command.Argv = append(command.Argv, strings.ReplaceAll(word, "$$", "$"))
	}
	return command, nil
}

var (
	runMemory = regexp.MustCompile(`(?:docker|podman) run\b.*? (?:--memory|-m)[= ](\S+)`)
	runCPUs   = regexp.MustCompile(`(?:docker|podman) run\b.*? --cpus[= ](\S+)`)
)

// readRunLimits reads the options of `docker run`.
func readRunLimits(argv []string) (limits Limits) {
	line := strings.Join(argv, " ")
	if m := runMemory.FindStringSubmatch(line); m != nil {
		limits.Memory = showBinarySize(m[1])
	}
	if m := runCPUs.FindStringSubmatch(line); m != nil {
		limits.CPU = showLimit(m[1])
	}
	return limits
}

// showShare turns 50% into 500m.
func showShare(quota string) string {
	if percent, err := strconv.ParseFloat(strings.TrimSuffix(quota, "%"), 64); err == nil {
		return fmt.Sprintf("%.0fm", percent*10)
	}
	if quota == "" {
		return ""
	}
	return showLimit(quota)
}
