package staticpod

import (
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube/controlplane"
)

// startedAnnotation makes each start a new Pod.
const startedAnnotation = "etcdrill/started"

// keepText returns the owner's manifest with only those lines changed that make it mean the same as wanted, which has lost the
// comments and the layout. If it finds no such edit, it returns wanted.
func keepText(owners, wanted []byte, started string) []byte {
	before, errBefore := controlplane.ReadArgs(owners)
	after, errAfter := controlplane.ReadArgs(wanted)
	if errBefore != nil || errAfter != nil {
		return wanted
	}
	edited := []byte(annotate(editArguments(string(owners), before, after), started))

	var got, want any
	if lab.DecodeYAML(edited, &got) != nil || lab.DecodeYAML(wanted, &want) != nil || !reflect.DeepEqual(got, want) {
		return wanted
	}
	return edited
}

// editArguments is for a command that has one argument on each line.
func editArguments(text string, before, after []string) string {
	findLine := func(word string) []int {
		return regexp.MustCompile(`(?m)^([ \t]*- +)["']?(` + regexp.QuoteMeta(word) + `)["']?([ \t]+#.*)?\n`).FindStringSubmatchIndex(text)
	}
	for i, word := range after {
		if i == 0 || slices.Contains(before, word) {
			continue
		}
		flag, _, _ := strings.Cut(word, "=")
		old := slices.IndexFunc(before, func(other string) bool { return strings.HasPrefix(other, flag+"=") })
		if old >= 0 {
			if at := findLine(before[old]); at != nil {
				text = text[:at[4]] + word + text[at[5]:]
			}
		} else if at := findLine(after[i-1]); at != nil {
			text = text[:at[1]] + text[at[2]:at[3]] + word + "\n" + text[at[1]:]
		}
	}
	for _, word := range before {
		if at := findLine(word); at != nil && !slices.Contains(after, word) {
			text = text[:at[0]] + text[at[1]:]
		}
	}
	return text
}

var (
	startedLine     = regexp.MustCompile(`(?m)^([ \t]+` + startedAnnotation + `:).*`)
	annotationsLine = regexp.MustCompile(`(?m)^[ \t]+annotations:[ \t]*\n([ \t]+)`)
	metadataLine    = regexp.MustCompile(`(?m)^metadata:[ \t]*\n([ \t]+)`)
)

func annotate(text, started string) string {
	value := " " + strconv.Quote(started)
	switch {
	case startedLine.MatchString(text):
		return startedLine.ReplaceAllString(text, "${1}"+value)
	case annotationsLine.MatchString(text):
		return annotationsLine.ReplaceAllString(text, "${0}"+startedAnnotation+":"+value+"\n${1}")
	}
	return metadataLine.ReplaceAllString(text, "${0}annotations:\n${1}${1}"+startedAnnotation+":"+value+"\n${1}")
}
