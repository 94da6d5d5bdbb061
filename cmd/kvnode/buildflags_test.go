package main

// buildFlags are the flags with which the tests build kvnode.
var buildFlags []string
