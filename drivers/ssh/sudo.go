package ssh

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// sudoFileVariable names a file with the password of sudo.
const sudoFileVariable = "ETCDRILL_SUDO_PASSWORD_FILE"

var errNeedsPassword = errors.New("set " + sudoFileVariable + " to a file with the password, allow NOPASSWD, or log in as root")

// sudoPassword is the same for all hosts.
type sudoPassword struct {
	typed   atomic.Pointer[string]
	refused sync.Map // errors by Login.Place. More tries could lock the account

	// Hosts often share their accounts, so only one tries the password until it is known to be right.
	first    sync.Mutex
	accepted bool
	mistyped error
}

func (p *sudoPassword) read() (string, error) {
	if typed := p.typed.Load(); typed != nil {
		return *typed, nil
	}
	if file := os.Getenv(sudoFileVariable); file != "" {
		return lab.ReadPassword(file)
	}
	return "", errNeedsPassword
}

// AskForSudo calls ask if sudo needs a password. It doesn't wait for hosts that answer much later than the first.
func (d *Driver) AskForSudo(ctx context.Context, hosts []*Host, ask func(host string) (string, error)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	needs := make([]bool, len(hosts))
	_ = lab.Each(hosts, func(i int, h *Host) error {
		err := h.Connect(ctx)
		needs[i] = errors.Is(err, errNeedsPassword)
		if err == nil || needs[i] {
			time.AfterFunc(2*time.Second, cancel)
		}
		return nil
	})

	first := slices.Index(needs, true)
	if first < 0 {
		return nil
	}
	password, err := ask(hosts[first].Name())
	d.net.password.typed.Store(&password)
	return err
}

func (l *link) readLine(ctx context.Context, argv ...string) (string, error) {
	var stdout bytes.Buffer
	stderr, err := l.run(ctx, nil, &stdout, argv...)
	return strings.TrimSpace(stdout.String()), explainExit(err, stderr)
}

// becomeRoot finds out the platform, how commands have to be run, and that nothing else talks on their output.
func (c *client) becomeRoot(ctx context.Context, l *link) error {
	const quotedOtherwise = "\\\\\n!x"
	const ask = `id -u && echo "on $(uname -sm)"`
	answer, err := l.readLine(ctx, "sh", "-c", `[ ${#0} = 5 ] && `+ask, quotedOtherwise)
	if err != nil && ctx.Err() == nil {
		l.hasOddShell = true
		answer, err = l.readLine(ctx, "sh", "-c", ask)
	}
	id, system, _ := strings.Cut(answer, "\non ")
	l.platform = lab.ParsePlatform(system)
	switch {
	case ctx.Err() != nil:
		return fmt.Errorf("no shell answers within %v", c.net.hop)
	case err != nil:
		return fmt.Errorf("the login works, but commands do not: %w", err)
	case id == "" || strings.Trim(id, "0123456789") != "":
		return fmt.Errorf("`id -u` printed %q, expected a number: does a login shell startup file print something?", id)
	case c.sudo == SudoNo, c.sudo == SudoAuto && id == "0":
		return nil
	}

	_, refusal := l.readLine(ctx, "env", "LC_ALL=C", "sudo", "-n", "true")
	if refusal == nil {
		l.sudo = []string{"sudo", "-n", "-H", "--"}
		return nil
	}
	if ctx.Err() != nil {
		return fmt.Errorf("sudo doesn't answer within %v. If the host isn't overloaded, check that /etc/hosts has its own name", c.net.hop)
	}
	if strings.Contains(refusal.Error(), "must have a tty") {
		return fmt.Errorf("sudo wants a terminal: add the line `Defaults:%s !requiretty` with visudo, or log in as root", c.login.User)
	}
	if !strings.Contains(refusal.Error(), "is required") { // a password, or with sudo-rs "interactive authentication"
		return fmt.Errorf("sudo does not work (%w): allow it in /etc/sudoers.d, or log in as root", refusal)
	}
	if l.password, err = c.net.password.read(); err != nil {
		return fmt.Errorf("%w: %w", refusal, err)
	}
	return c.tryPassword(ctx, l)
}

func (c *client) tryPassword(ctx context.Context, l *link) error {
	p := &c.net.password
	p.first.Lock()
	if p.accepted {
		p.first.Unlock()
		return c.sendPassword(ctx, l)
	}
	defer p.first.Unlock()
	if p.mistyped != nil {
		return p.mistyped
	}

	err := c.sendPassword(ctx, l)
	p.accepted = err == nil
	if _, isRefused := p.refused.Load(c.login.Place()); isRefused {
		p.mistyped = fmt.Errorf("on %s, %w. It is not tried again, which could lock the account", c.login.Address, err)
	}
	return err
}

func (c *client) sendPassword(ctx context.Context, l *link) error {
	if earlier, ok := c.net.password.refused.Load(c.login.Place()); ok {
		return earlier.(error)
	}

	// With -k and always the same program, sudo reads the password each time, so it never reaches a command.
	l.sudo = []string{"sudo", "-S", "-k", "-p", "", "-H", "--", "env"}
	_, err := l.readLine(ctx, "true")
	if err == nil || ctx.Err() != nil || errors.Is(err, errLost) {
		return err
	}
	err = fmt.Errorf("sudo fails with this password: %w", err)
	c.net.password.refused.Store(c.login.Place(), err)
	return err
}
