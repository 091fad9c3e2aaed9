package drivers

// Page says where the page about drivers is.
//
// Deprecated: the manual is in the folder docs, and `etcdrill help drivers` shows that page.
var Page = "See `etcdrill help drivers`.\n"
