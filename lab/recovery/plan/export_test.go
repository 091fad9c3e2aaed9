package plan

// AdviseWith is Advise with another function that finds harms.
var AdviseWith = advise
