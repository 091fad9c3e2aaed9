package kube

import (
	"bytes"
	"encoding/json"
	"strconv"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Meta is the part of an object's metadata that says whether it will stay.
type Meta struct {
	UID           string    // empty if the value is no object, or can't be read
	Owners        []string  // their UIDs
	Marked        time.Time // when its deletion was requested, rounded down to seconds; zero if it wasn't
	HasFinalizers bool
	Generation    int64 // 0 if its kind has none
}

// ParseMeta reads the metadata of an object as it is in etcd.
func ParseMeta(data []byte) (m Meta) {
	var grace int64
	if bytes.HasPrefix(data, ProtoMagic) {
		meta := descend(data[len(ProtoMagic):], 2, 1)
		m.UID, m.Marked, grace = string(descend(meta, 5)), parseTime(descend(meta, 9)), findNumber(meta, 10)
		m.HasFinalizers = len(findFields(meta, 14)) > 0
		m.Generation = findNumber(meta, 7)
		for _, owner := range findFields(meta, 13) {
			m.Owners = append(m.Owners, string(descend(owner, 4)))
		}
	} else {
		var object struct {
			Metadata struct {
				UID                        string
				OwnerReferences            []struct{ UID string }
				DeletionTimestamp          time.Time
				DeletionGracePeriodSeconds int64
				Finalizers                 []string
				Generation                 int64
			}
		}
		if json.Unmarshal(data, &object) != nil {
			return Meta{}
		}
		m.UID, m.Marked, grace = object.Metadata.UID, object.Metadata.DeletionTimestamp, object.Metadata.DeletionGracePeriodSeconds
		m.HasFinalizers = len(object.Metadata.Finalizers) > 0
		m.Generation = object.Metadata.Generation
		for _, owner := range object.Metadata.OwnerReferences {
			m.Owners = append(m.Owners, owner.UID)
		}
	}
	if !m.Marked.IsZero() { // deletionTimestamp is the end of the grace period
		m.Marked = m.Marked.Add(-time.Duration(grace) * time.Second).UTC()
	}
	return m
}

// ParseRenewal reads the renewTime of a stored Lease. It is zero if there is none.
func ParseRenewal(data []byte) time.Time {
	if bytes.HasPrefix(data, ProtoMagic) {
		return parseTime(findSpec(data, 4))
	}
	var lease struct{ Spec struct{ RenewTime time.Time } }
	if json.Unmarshal(data, &lease) != nil {
		return time.Time{}
	}
	return lease.Spec.RenewTime
}

// ParseVolume reads the UID of a stored PersistentVolume's claim, and its reclaim policy.
func ParseVolume(data []byte) (claim, policy string) {
	var volume struct {
		Spec struct {
			ClaimRef                      struct{ UID string }
			PersistentVolumeReclaimPolicy string
		}
	}
	if json.Unmarshal(data, &volume) == nil {
		return volume.Spec.ClaimRef.UID, volume.Spec.PersistentVolumeReclaimPolicy
	}
	return string(findSpec(data, 4, 4)), string(findSpec(data, 5))
}

// findSpec finds a field in the spec of an object. The object is field 2 of the envelope, and has its spec in field 2.
func findSpec(data []byte, path ...protowire.Number) []byte {
	return descend(descend(bytes.TrimPrefix(data, ProtoMagic), 2, 2), path...)
}

// descend follows field numbers through nested messages. It returns nil if one is missing.
func descend(message []byte, path ...protowire.Number) []byte {
	for _, number := range path {
		found := findFields(message, number)
		if len(found) == 0 {
			return nil
		}
		message = found[0]
	}
	return message
}

func findNumber(message []byte, number protowire.Number) (value int64) {
	etcd.Fields(message, func(field protowire.Number, typ protowire.Type, body []byte) {
		if field == number && typ == protowire.VarintType {
			v, _ := protowire.ConsumeVarint(body)
			value = int64(v)
		}
	})
	return value
}

func parseTime(message []byte) time.Time {
	if seconds := findNumber(message, 1); seconds > 0 {
		return time.Unix(seconds, findNumber(message, 2)).UTC()
	}
	return time.Time{}
}

// ParseGeneration returns the counter of changes to an object's spec, or 0 if it has none. It is much faster than ParseMeta.
func ParseGeneration(data []byte) int64 {
	if body, isProto := bytes.CutPrefix(data, ProtoMagic); isProto {
		return findNumber(descend(body, 2, 1), 7)
	}
	_, rest, _ := bytes.Cut(data, []byte(`"generation":`))
	rest = bytes.TrimLeft(rest, " ")
	digits := len(rest) - len(bytes.TrimLeft(rest, "0123456789"))
	generation, _ := strconv.ParseInt(string(rest[:digits]), 10, 64)
	return generation
}
