package hunt

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// names lists nodes from m1 on.
func names(from, to int) []string {
	var out []string
	for n := from; n <= to; n++ {
		out = append(out, fmt.Sprintf("m%d", n))
	}
	return out
}

// listMembers returns the members that the steps of a drill leave.
func listMembers(f file) (voters, learners []string) {
	cluster, _ := valueOf(f, "cluster").(file)
	members, err := strconv.Atoi(textOf(cluster, "members"))
	if err != nil {
		members = 3
	}
	voters = names(1, members)
	for _, s := range stepsOf(f, "steps") {
		who := strings.Split(textOf(s, "member"), ", ")
		without := func(all []string) []string {
			return slices.DeleteFunc(all, func(m string) bool { return slices.Contains(who, m) })
		}
		switch textOf(s, "do") {
		case "member-add":
			if !slices.Contains(voters, who[0]) { // Adding a member again changes nothing.
				learners = append(without(learners), who...)
			}
		case "member-promote":
			learners, voters = without(learners), append(without(voters), who...)
		case "member-remove":
			learners, voters = without(learners), without(voters)
		case "force-new-cluster":
			learners, voters = nil, who
		}
	}
	return voters, learners
}

// withEnd returns the drill with the number of members that its steps leave, if that is another one than at the start.
func withEnd(f file) file {
	founders, _ := listMembers(with(f, "steps", nil))
	voters, learners := listMembers(f)
	end := newFile("voters", len(voters), "learners", len(learners))
	if len(voters) == len(founders) {
		end = with(end, "voters", nil)
	}
	if len(end) == 0 {
		return with(f, "end", nil)
	}
	return with(f, "end", end)
}
