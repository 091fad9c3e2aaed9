package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/etcdrill/etcdrill/drivers/kind"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// up measures a lab of three TLS members from nothing to its first accepted write.
func (b *bench) up(ctx context.Context) error {
	var took []float64
	for i := range b.n {
		v, err := b.startLab(ctx, fmt.Sprintf("bench-up-%d", i))
		if err != nil {
			return err
		}
		took = append(took, v)
	}
	row("lab up, three TLS members, to first accepted write", took, nil, "s")
	return nil
}

// newSpec describes a default lab with so many members.
func newSpec(members int) lab.Spec {
	var spec lab.Spec
	drill.Defaults(&spec)
	spec.Members = members
	return spec
}

// startLab returns the seconds until a new lab of three accepted a write.
func (b *bench) startLab(ctx context.Context, id string) (seconds float64, err error) {
	start := time.Now()
	c, err := b.driver.Up(ctx, id, newSpec(3))
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, b.driver.Down(context.WithoutCancel(ctx), id)) }()
	cli, err := etcd.Client(c)
	if err != nil {
		return 0, err
	}
	defer cli.Close()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	err = awaitWrite(ctx, func(ctx context.Context) error {
		_, err := cli.Put(ctx, "first", "write")
		return err
	})
	return since(start), err
}

// controlPlanes measures three control planes in containers from nothing until all are
// Ready, against kind.
func (b *bench) controlPlanes(ctx context.Context) error {
	ours, err := b.docker(ctx)
	if err != nil {
		return err
	}
	theirs := kind.New(kind.Options{Root: filepath.Join(b.dir, "home"), Binary: b.binary, Config: os.Getenv("ETCDRILL_KIND_CONFIG")})
	var took [2][]float64
	for i, driver := range []lab.Driver{ours, theirs} {
		if why := driver.Capabilities(ctx)[lab.CapPods]; why != "" {
			return missing{errors.New(why)}
		}
		spec := newSpec(3)
		spec.Kube.ControlPlanes = 3
		spec.Kube.Kubeadm = true
		start := time.Now()
		_, err := driver.Up(ctx, "bench-control-planes", spec)
		took[i] = []float64{since(start)}
		if err := errors.Join(err, driver.Down(context.WithoutCancel(ctx), "bench-control-planes")); err != nil {
			return fmt.Errorf("%s: %w", driver.Name(), err)
		}
	}
	row("three control planes of kubeadm, until all are Ready (kind)", took[0], took[1], "s")
	return nil
}
