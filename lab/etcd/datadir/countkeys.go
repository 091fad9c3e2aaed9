package datadir

import (
	"go.etcd.io/bbolt"
)

// CountKeys counts the keys of a database file by what classify says about their present values.
// The zero class is not counted and takes no memory. classify also sees old values, and must not
// keep its arguments.
func CountKeys[Class comparable](file string, classify func(key, value []byte) Class) (map[Class]int, error) {
	var none Class
	classes := map[string]Class{}
	err := inDatabase(file, withKeys(func(keys *bbolt.Bucket) error {
		return eachChange(keys, func(rev, key, value []byte, _ int64) {
			delete(classes, string(key))
			if deleted(rev) {
				return
			}
			if class := classify(key, value); class != none {
				classes[string(key)] = class
			}
		})
	}))
	counts := map[Class]int{}
	for _, class := range classes {
		counts[class]++
	}
	return counts, err
}
