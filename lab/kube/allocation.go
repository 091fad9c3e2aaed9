package kube

import (
	"encoding/json"
	"fmt"
	"math/big"
	"net/netip"
	"slices"
)

// Allocation is a cluster IP or a node port, which API servers give to only one Service.
type Allocation struct {
	IP   netip.Addr
	Port int64
}

func (a Allocation) String() string {
	if a.IP.IsValid() {
		return "cluster IP " + a.IP.String()
	}
	return fmt.Sprint("node port ", a.Port)
}

// ParseAllocations lists what a stored Service has for itself alone.
func ParseAllocations(data []byte) (all []Allocation) {
	type port struct{ NodePort int64 }
	var service struct {
		Spec struct {
			ClusterIP           string
			ClusterIPs          []string
			Ports               []port
			HealthCheckNodePort int64
		}
	}
	spec := &service.Spec
	if json.Unmarshal(data, &service) != nil {
		spec.ClusterIP = string(findSpec(data, 3))
		spec.HealthCheckNodePort = findNumber(findSpec(data), 12)
		for _, ip := range findFields(findSpec(data), 18) {
			spec.ClusterIPs = append(spec.ClusterIPs, string(ip))
		}
		for _, p := range findFields(findSpec(data), 1) {
			spec.Ports = append(spec.Ports, port{findNumber(p, 5)})
		}
	}

	add := func(a Allocation) {
		if a != (Allocation{}) && !slices.Contains(all, a) {
			all = append(all, a)
		}
	}
	for _, text := range append(spec.ClusterIPs, spec.ClusterIP) {
		ip, _ := netip.ParseAddr(text) // a headless Service has "None"
		add(Allocation{IP: ip})
	}
	for _, p := range spec.Ports {
		add(Allocation{Port: p.NodePort})
	}
	add(Allocation{Port: spec.HealthCheckNodePort})
	return all
}

// ListRangeKeys returns the keys in which API servers may keep a bitmap of the allocations of a Service.
func (n Name) ListRangeKeys() []string {
	return []string{n.Root + "/ranges/servicenodeports", n.Root + "/ranges/serviceips", n.Root + "/ranges/secondaryserviceips"}
}

// Reserve sets the allocation's bit in a stored RangeAllocation. It is not ok unless that range contains it.
func (a Allocation) Reserve(stored []byte) (updated []byte, ok bool) {
	o, ok := decodeObject(stored)
	if !ok {
		return nil, false
	}
	offset, ok := a.findOffset(getField[string](o.body, tag{"range", 2}))
	if !ok {
		return nil, false
	}
	data := tag{"data", 3}
	bitmap := new(big.Int).SetBytes(getField[[]byte](o.body, data))
	o.body.set(data, bitmap.SetBit(bitmap, int(offset), 1).Bytes())
	return o.encode(), true
}

// findOffset takes a range such as 30000-32767 or 10.96.0.0/12.
func (a Allocation) findOffset(within string) (offset int64, ok bool) {
	if !a.IP.IsValid() {
		var first, last uint16
		_, err := fmt.Sscanf(within, "%d-%d", &first, &last)
		return a.Port - int64(first), err == nil && int64(first) <= a.Port && a.Port <= int64(last)
	}

	network, err := netip.ParsePrefix(within)
	if err != nil || !network.Contains(a.IP) {
		return 0, false
	}
	largestBitmap := int64(1 << 20)
	if a.IP.Is6() {
		largestBitmap = 1 << 16
	}
	distance := new(big.Int).SetBytes(a.IP.AsSlice())
	distance.Sub(distance, new(big.Int).SetBytes(network.Masked().Addr().AsSlice()))
	offset = distance.Int64() - 1 // the network's own address has no bit
	return offset, distance.IsInt64() && offset >= 0 && offset < largestBitmap-1
}
