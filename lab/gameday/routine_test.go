package gameday

import (
	"strings"
	"testing"
)

func TestADeletionExcusesOnlyKeysOfItsKind(t *testing.T) {
	for _, c := range []struct{ deleted, excused, others string }{
		{"job:1", "job:2 job:abc", "user:1 job config 17"},
		{"job1", "job22", "user1 config"},
		{"/job_1", "/job_2", "/user_1 /config"},
		{"shop:job:1", "shop:job:2", "shop:user:1 shop:config"},
		{"app/job-1", "app/job-2", "app/user-1 app/config"},
		{"queue/anna", "queue/ben queue/17", "users/ben queue/a/b"},
		{"lock", "lock", "config 17"},
		{"3f2a-11ee", "a4b1-77c0", "config user:1"},
		{"run/web-1 run/db-x run/mail-y", "run/cron-2", "web-1"},
		{"job:1 task:1 mail:1", "task:2", "user:1"},
	} {
		earlier := baseline{"user:9": {leased: true}}
		for key := range strings.FieldsSeq(c.deleted) {
			earlier[key] = version{}
		}
		r := findRoutine(earlier, baseline{})
		for want, keys := range map[bool]string{true: c.excused, false: c.others} {
			for key := range strings.FieldsSeq(keys) {
				if r.covers(key) != want {
					t.Errorf("after deletions of %s: that of %s is routine: %t", c.deleted, key, !want)
				}
			}
		}
	}
}
