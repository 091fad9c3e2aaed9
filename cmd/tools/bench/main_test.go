package main

import (
	"context"
	"errors"
	"slices"
	"testing"
)

func TestMeasurementsGoOnUntilAnInterrupt(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	broken := errors.New("broken")
	var ran []string
	measure := func(name string, do func() error) measurement {
		return measurement{"local", name, func(context.Context) error {
			ran = append(ran, name)
			return do()
		}}
	}

	err := measureAll(ctx, []measurement{
		measure("fails", func() error { return broken }),
		measure("lacks", func() error { return missing{errors.New("no engine")} }),
		measure("interrupted", func() error {
			interrupt()
			return nil
		}),
		measure("never", func() error { return nil }),
	})

	if want := []string{"fails", "lacks", "interrupted"}; !slices.Equal(ran, want) {
		t.Errorf("ran %q, want %q", ran, want)
	}
	if !errors.Is(err, broken) || !errors.Is(err, context.Canceled) || errors.As(err, new(missing)) {
		t.Errorf("got %v, want only the failure and the interrupt", err)
	}
}
