package datadir

import (
	"errors"
	"fmt"

	"go.etcd.io/bbolt"
)

// CountKeys counts the keys of a database file by what classify says about their present values.
// The zero class is not counted and takes no memory. classify also sees old values, and must not
// keep its arguments.
func CountKeys[Class comparable](file string, classify func(key, value []byte) Class) (map[Class]int, error) {
	var none Class
	classes := map[string]Class{}
	err := inDatabase(file, func(tx *bbolt.Tx) error {
		b := tx.Bucket([]byte("key"))
		if b == nil {
			return errors.New("it has no key bucket")
		}
		return b.ForEach(func(rev, record []byte) error {
			if len(record) == 0 {
				return nil // what a revision bump leaves (FE14): no key
			}
			key, value, _, ok := keyValue(record)
			if !ok {
				return fmt.Errorf("revision %d: its record cannot be read", revisionOf(rev))
			}
			delete(classes, string(key))
			if deleted(rev) {
				return nil
			}
			if class := classify(key, value); class != none {
				classes[string(key)] = class
			}
			return nil
		})
	})
	counts := map[Class]int{}
	for _, class := range classes {
		counts[class]++
	}
	return counts, err
}
