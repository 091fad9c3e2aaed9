// Package diagnosis says what is wrong with a cluster that exists. [Explain] is a function of what package
// found has read from its hosts: causes come first, each with the commands that help.
//
// What is wrong now was seen not to work. What could not be asked is reported as unknown, and nothing
// destructive is advised while a member could still have the data.
package diagnosis
