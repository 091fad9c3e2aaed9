package survey

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

//go:embed binary.sh
var binaryScript string

// ReadBinary asks the etcd in a file of a host for its version. user is empty for root.
func ReadBinary(ctx context.Context, h lab.Host, file, user string) Binary {
	ask := hostfs.Read(binaryScript, user, file)
	out, err := h.Run(ctx, ask)
	if err != nil {
		return describeBinary(file, "", hostfs.WithoutScript(err, ask))
	}
	switch strings.TrimSpace(string(out.Stdout)) {
	case "missing":
		return Binary{Path: file, Defect: "is missing"}
	case "damaged":
		return Binary{Path: file, Defect: "is not a program"}
	case "script":
		return Binary{Path: file, Unknown: file + " is a script"}
	}
	version, err := settings.ReleaseIn(out.Stdout)
	return describeBinary(file, version, err)
}

// describeBinary takes the result of etcd --version.
func describeBinary(file, version string, err error) Binary {
	const cannotExecute, notFound, illegalInstruction, busError, segmentationFault = 126, 127, 132, 135, 139
	if err == nil {
		return Binary{Path: file, Version: version}
	}
	if exit, hasRun := errors.AsType[*lab.ExitError](err); hasRun {
		switch exit.Code {
		case cannotExecute, notFound, illegalInstruction, busError, segmentationFault:
			said, _, _ := strings.Cut(strings.TrimSpace(exit.Text()), "\n")
			return Binary{Path: file, Defect: fmt.Sprintf("can't run (exit code %d, %.200q)", exit.Code, said)}
		}
	}
	return Binary{Path: file, Unknown: describeUnread(err)}
}

// describeUnread fits an error into a sentence.
func describeUnread(err error) string {
	if err == nil {
		return ""
	}
	line, _, _ := strings.Cut(err.Error(), "\n")
	return line
}
