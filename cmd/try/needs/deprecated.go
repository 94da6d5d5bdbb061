package needs

// Kind is the former name of ServerKind.
//
// Deprecated: use ServerKind.
type Kind = ServerKind

// Script is the former name of SQLScript.
//
// Deprecated: use SQLScript.
type Script = SQLScript

// Needs is the former name of Requirements.
//
// Deprecated: use Requirements.
type Needs = Requirements
