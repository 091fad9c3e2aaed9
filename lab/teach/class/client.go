package class

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// Client is a student without a browser.
type Client struct {
	base string // the address of the class, without a slash at the end
	key  string
}

// ParseAddress splits the address of a class, as people type or paste it, from the code that may be
// behind its #.
func ParseAddress(typed string) (address, code string, err error) {
	typed = strings.TrimSpace(typed)
	if !strings.Contains(typed, "://") {
		typed = "http://" + typed
	}
	u, err := url.Parse(typed)
	if err != nil || u.Scheme != "http" || u.Host == "" {
		return "", "", fmt.Errorf("%q: expected an address such as 192.168.1.5:8379", typed)
	}
	return "http://" + strings.ToLower(u.Host), u.Fragment, nil
}

// Join joins a class. The address is one of ParseAddress.
func Join(ctx context.Context, address, code, name string) (*Client, error) {
	c := &Client{base: address}
	answer, err := c.send(ctx, "join", request{Code: code, Name: name})
	if err != nil {
		return nil, err
	}
	for _, cookie := range answer.Cookies() {
		if strings.HasPrefix(cookie.Name, cookiePrefix) {
			c.key = cookie.Value
			return c, nil
		}
	}
	return nil, fmt.Errorf("%s is not an etcdrill class", address)
}

// send sends a request and returns the answer, whose body is read.
func (c *Client) send(ctx context.Context, path string, q request) (*http.Response, error) {
	body, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	answer, err := c.do(ctx, http.MethodPost, path, body)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(io.LimitReader(answer.Body, maxRequest))
	if err == nil && answer.StatusCode != http.StatusNoContent {
		err = refusal(strings.TrimSpace(string(text)))
	}
	return answer, err
}

func (c *Client) do(ctx context.Context, method, path string, body []byte) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, c.base+"/"+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if c.key != "" {
		r.Header.Set("Authorization", "Bearer "+c.key)
	}
	return http.DefaultClient.Do(r)
}

// Vote answers a question of the class.
func (c *Client) Vote(ctx context.Context, id int, text string) error {
	_, err := c.send(ctx, "vote", request{ID: id, Text: text})
	return err
}

// Report tells the teacher how far the student is.
func (c *Client) Report(ctx context.Context, p Progress) error {
	_, err := c.send(ctx, "progress", request{Progress: p})
	return err
}

// SetStuck tells the teacher that the student needs help, or no longer.
func (c *Client) SetStuck(ctx context.Context, stuck bool) error {
	_, err := c.send(ctx, "stuck", request{Stuck: stuck})
	return err
}

// Follow calls take with each change of the class until the class or ctx ends.
func (c *Client) Follow(ctx context.Context, take func(State)) error {
	return c.read(ctx, "stream", "state", func(text []byte) error {
		var s State
		err := json.Unmarshal(text, &s)
		if err == nil {
			take(s)
		}
		return err
	})
}

// Step is a step of the lesson.
type Step struct {
	Index   string `json:"i"`
	Text    string `json:"text"`
	Verdict string `json:"v"`
}

// FollowSteps calls take with the steps of a lesson whenever they change, until the lesson or ctx ends.
func (c *Client) FollowSteps(ctx context.Context, run int, take func([]Step)) error {
	return c.read(ctx, fmt.Sprintf("run/%d/stream", run), "data", func(text []byte) error {
		var data struct{ Steps []Step }
		err := json.Unmarshal(text, &data)
		if err == nil {
			take(data.Steps)
		}
		return err
	})
}

// read reads one piece of a stream whenever it changes.
func (c *Client) read(ctx context.Context, path, piece string, take func([]byte) error) error {
	answer, err := c.do(ctx, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return errors.New("the class no longer knows this student")
	}
	for lines := bufio.NewReader(answer.Body); ; {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			if ctx.Err() != nil || errors.Is(err, io.EOF) {
				return ctx.Err()
			}
			return err
		}
		text, ok := bytes.CutPrefix(line, []byte("data: "))
		if !ok {
			continue
		}
		var pieces [][2]json.RawMessage
		if err := json.Unmarshal(text, &pieces); err != nil {
			return err
		}
		for _, p := range pieces {
			if string(p[0]) == `"`+piece+`"` {
				if err := take(p[1]); err != nil {
					return err
				}
			}
		}
	}
}
