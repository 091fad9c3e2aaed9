package lab

import (
	"bytes"
	"encoding/json"
)

// Secrets are the passwords and tokens of a run, see package secrets.
type Secrets interface {
	Add(value string)
	Hide(text string) string
	// HideJSON returns its argument if that has no secret.
	HideJSON(data []byte) ([]byte, error)
}

// KeepOut makes the journal hide these secrets. Call it before the first event.
func (j *Journal) KeepOut(s Secrets) { j.core.secrets = s }

// AddSecret registers a secret that was read or generated during the run.
func (j *Journal) AddSecret(value string) {
	if j != nil && j.core.secrets != nil {
		j.core.secrets.Add(value)
	}
}

// HideSecrets is for what a run stores beside its journal, such as a log.
func (j *Journal) HideSecrets(text []byte) []byte {
	if j == nil || j.core.secrets == nil {
		return text
	}
	return []byte(j.core.secrets.Hide(string(text)))
}

// encode returns the line of an event. If that has a secret, it also hides it in the event, which terminals and pages show.
func (c *journalCore) encode(e *Event) ([]byte, error) {
	plain, err := json.Marshal(e)
	if err != nil || c.secrets == nil {
		return plain, err
	}
	line, err := c.secrets.HideJSON(plain)
	if err != nil || bytes.Equal(line, plain) {
		return line, err
	}

	var hidden Event
	if err := json.Unmarshal(line, &hidden); err != nil {
		return nil, err
	}
	if e.Run != nil { // JSON doesn't keep the types of the steps.
		hidden.Run.Drill = e.Run.Drill
	}
	*e = hidden
	return line, nil
}
