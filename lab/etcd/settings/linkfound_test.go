package settings

import (
	"fmt"
	"testing"
)

func TestOnlyFilesThatAMemberHasAreLinked(t *testing.T) {
	const want = "[[ln -sfn -- /etc/ca.pem pki/ca.crt]]"
	if got := fmt.Sprint(LinkFound("pki", Start{CA: "/etc/ca.pem"})); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
