// Package docs has the pages of the manual, for `etcdrill help`.
package docs

import "embed"

// Pages are the files of this folder.
//
//go:embed *.md
var Pages embed.FS
