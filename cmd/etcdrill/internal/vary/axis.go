// Package vary turns the flags --vary NAME=A,B into the variants of a drill.
package vary

import (
	"encoding/csv"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// Axis is one --vary.
type Axis struct {
	// Name is what the user has typed.
	Name   string
	Values []string

	// path is {"driver"}, {"var", NAME}, or the keys that lead to a value of the drill file.
	path []string
}

// Target is the full name of what the axis changes, such as driver, var.SIZE or cluster.etcd.
func (a Axis) Target() string { return strings.Join(a.path, ".") }

// Variable returns the variable that the axis sets, or "".
func (a Axis) Variable() string {
	if a.path[0] != "var" {
		return ""
	}
	return a.path[1]
}

// EtcdFlag returns the etcd setting that the axis sets, or "".
func (a Axis) EtcdFlag() string {
	flag, isFlag := strings.CutPrefix(a.Target(), "cluster.flags.")
	if !isFlag {
		return ""
	}
	return flag
}

// Parse reads the values of all --vary flags. variables are those of the chosen drills.
func Parse(flags, variables []string) ([]Axis, error) {
	var axes []Axis
	for _, text := range flags {
		axis, err := parseAxis(text, variables)
		if err != nil {
			return nil, fmt.Errorf("--vary %s: %w", lab.ShowKey(text), err)
		}
		if slices.ContainsFunc(axes, func(a Axis) bool { return a.Target() == axis.Target() }) {
			return nil, fmt.Errorf("--vary %s is given twice: list all of its values in one flag, separated by commas", axis.Name)
		}
		axes = append(axes, axis)
	}
	return axes, nil
}

func parseAxis(text string, variables []string) (Axis, error) {
	name, list, hasValues := strings.Cut(text, "=")
	name = strings.TrimSpace(name)
	if !hasValues || name == "" {
		return Axis{}, errors.New("expected NAME=A,B, such as members=3,5")
	}
	path, err := resolveName(name, variables)
	if err != nil {
		return Axis{}, err
	}

	axis := Axis{Name: strings.TrimLeft(name, "-"), path: path}
	if axis.Target() == "driver" {
		list = strings.ToLower(list)
	}
	if axis.Values, err = splitValues(list); err != nil {
		return Axis{}, err
	}
	if flag := axis.EtcdFlag(); flag != "" {
		for _, value := range axis.Values {
			if err := settings.CheckValue(flag, value); err != nil {
				return Axis{}, err
			}
		}
	}
	return axis, nil
}

// splitValues reads a line of CSV, so a value in double quotes may have commas.
func splitValues(list string) ([]string, error) {
	reader := csv.NewReader(strings.NewReader(strings.TrimSpace(list)))
	reader.TrimLeadingSpace = true
	lines, err := reader.ReadAll()
	if err != nil || len(lines) != 1 {
		return nil, errors.New(`expected values separated by commas. Put a value with commas in double quotes, as in 'NAME="a,b",c'`)
	}

	var values []string
	isListed := map[string]bool{}
	for _, value := range lines[0] {
		value = strings.TrimSpace(value)
		if value == "" {
			return nil, errors.New("a value is empty. Write the list without spaces, and without a comma at its end")
		}
		if isListed[value] {
			return nil, fmt.Errorf("%q is listed twice. To repeat a run, use --times", value)
		}
		isListed[value] = true
		values = append(values, value)
	}
	return values, nil
}

// quoteValue is the reverse of splitValues, for one value.
func quoteValue(value string) string {
	if !strings.ContainsAny(value, ",\"\n") {
		return value
	}
	return `"` + strings.ReplaceAll(value, `"`, `""`) + `"`
}
