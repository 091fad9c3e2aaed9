package datadir

import (
	"context"

	"github.com/etcdrill/etcdrill/lab"
)

// FindCommonEntry finds the last entry of a log that was seen with the same content in the log of another member. It returns 0 if
// there is none. If the other log is far ahead, it reads the older file that has the end of this one.
func (l Log) FindCommonEntry(ctx context.Context, other *lab.Node, ofOther Log) (index uint64, err error) {
	if ofOther.first() > l.Commit {
		if ofOther, err = readLogAt(ctx, other, l.Commit); err != nil {
			return 0, err
		}
	}
	return l.CommonEntry(ofOther), nil
}

// CommonEntry is FindCommonEntry for the parts of both logs that were read.
func (l Log) CommonEntry(other Log) uint64 {
	shared, known := l.Shared(other)
	if !known || shared < max(l.first(), other.first()) {
		return 0
	}
	return shared
}
