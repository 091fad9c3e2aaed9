package lab

import "embed"

// Pages is empty.
//
// Deprecated: the manual is in the folder docs, and `etcdrill help` shows it.
var Pages embed.FS
