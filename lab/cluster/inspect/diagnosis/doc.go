// Package diagnosis says what is wrong with a cluster, for status, doctor and recover alike.
//
// A [Survey] is plain data: the hosts with their servers, the copies of their data, and the results of the tests of health.
// [Take] makes it of any [Places], and a plan goes on with it: [Survey.Continue]. [Survey.Diagnose] is a pure function of
// it, so a recorded survey is a test case. Causes come first, each with the acts that help and with its [Remedy], from
// which recover makes its plan. An act gets its commands from [Diagnosis.Word], once the planner has found no harm in it.
//
// What is wrong now was seen not to work. What could not be asked is reported as unknown, and nothing
// destructive is advised while a member could still have the data. "Healthy" needs [Evidence].
package diagnosis
