package lab

import "slices"

// Zeros tells an argument that was written as false, 0 or "" from one that was left out. A check embeds it.
// Pointer fields could not do that, because old records have false for each argument that was left out.
type Zeros struct {
	ZeroKeys []string `yaml:"-" json:",omitempty"`
}

// MarkZero records whether the value that was written for a key is the zero value.
func (z *Zeros) MarkZero(key string, isZero bool) {
	z.ZeroKeys = slices.DeleteFunc(slices.Clone(z.ZeroKeys), func(k string) bool { return k == key })
	if isZero {
		z.ZeroKeys = append(z.ZeroKeys, key)
	}
}

// HasZero tells whether a key was written as false, 0 or "".
func (z *Zeros) HasZero(key string) bool { return slices.Contains(z.ZeroKeys, key) }
