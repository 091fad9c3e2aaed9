package live

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/etcdrill/etcdrill/lab"
)

// Reveal shows the answer to a question on the page, and waits until people continue.
func (p *Page) Reveal(ctx context.Context, shown lab.Prediction) error {
	reading, read := context.WithCancel(ctx)
	defer read()
	p.mu.Lock()
	p.reading[shown.Step] = read
	p.mu.Unlock()
	p.live.Reveal(&shown)
	<-reading.Done()
	p.live.Reveal(nil)
	return ctx.Err()
}

// next ends the reveal of a step. A second click does nothing.
func (p *Page) next(w http.ResponseWriter, r *http.Request) {
	var given struct{ Step string }
	if err := json.NewDecoder(r.Body).Decode(&given); err != nil {
		http.Error(w, `expected {"step": "1"}`, http.StatusBadRequest)
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if read := p.reading[given.Step]; read != nil {
		read()
	}
}
