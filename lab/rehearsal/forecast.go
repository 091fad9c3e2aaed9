package rehearsal

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
)

// forecastFile has the last forecast for an operation, in the directory of a lab.
func forecastFile(c *lab.Cluster, op string) string {
	return filepath.Join(c.HistoryDir(), "forecast-"+op+".json")
}

// ReadForecasts reads all forecasts for a lab, by the names of their files.
func ReadForecasts(c *lab.Cluster) (map[string][]byte, error) {
	files, err := filepath.Glob(forecastFile(c, "*"))
	out := map[string][]byte{}
	for _, file := range files {
		data, rerr := os.ReadFile(file)
		out[filepath.Base(file)], err = data, errors.Join(err, rerr)
	}
	return out, err
}

// SaveForecast keeps how long the steps of an operation took on a copy of a lab.
func SaveForecast(c *lab.Cluster, op string, steps []operation.StepTime) error {
	_, back := matchNames(c)
	steps = slices.Clone(steps)
	for i := range steps {
		steps[i].Step = back.translate(steps[i].Step)
	}
	data, err := json.Marshal(steps)
	if err != nil {
		return err
	}
	return os.WriteFile(forecastFile(c, op), data, 0o600)
}

// LoadForecast reads what SaveForecast has kept. It is nil if there is nothing.
func LoadForecast(c *lab.Cluster, op string) (steps []operation.StepTime, err error) {
	if err = lab.ReadJSON(forecastFile(c, op), &steps); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return steps, err
}

// ListUnrehearsed returns the titles of the steps that were planned for a cluster, but did not run on its copy.
func ListUnrehearsed(c *lab.Cluster, planned []operation.Step, ran []operation.StepTime) (titles []string) {
	_, back := matchNames(c)
	for _, step := range planned {
		if !slices.ContainsFunc(ran, func(r operation.StepTime) bool { return isNameOf(step, back.translate(r.Step)) }) {
			titles = append(titles, step.Title())
		}
	}
	return titles
}

// isNameOf ignores the figures of a step with an Identity, because they are different in the copy.
func isNameOf(step operation.Step, name string) bool {
	if step.Identity == "" {
		return name == step.Name
	}
	return slices.Equal(strings.FieldsFunc(name, unicode.IsDigit), strings.FieldsFunc(step.Name, unicode.IsDigit))
}
