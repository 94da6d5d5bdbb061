package mixed

// Revisions is the name of the modifier in which clients send conditions on revisions, ask for previous values, store
// bytes and list directories. The revisions in responses are checked without it too.
const Revisions = "revisions"
