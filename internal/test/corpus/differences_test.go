package corpus

// differences has each published verdict that the checker does not share.
var differences = []difference{
	{
		`C4/History/testcase/(text|dbcop|viper)/tap-i`, rc, holds,
		"Two transactions write x and y, and a third reads y from the second and then x from the first. " +
			"Read committed allows that: the first may have committed last. C4 lists the pattern for " +
			"this level, but finds nothing in the file with -i RC. Read atomic is violated.",
	},
	{
		`elle-cli/histories/elle/rw-register\.`, strict, violated,
		"A read returns 3, and the only write is of 2. The Elle of elle-cli accepts that.",
	},
}

// rejections has the files that are not read.
var rejections = []rejection{
	{`C4/History/testcase/viper/tap-[a-d]$`, "the history has no operations"},  // files of 0 bytes
	{`porcupine/test_data/jepsen/etcd_095\.`, "the history has no operations"}, // likewise

	// These are not histories of registers or lists.
	{`elle-cli/histories/jepsen/bank`, "bank workload"},
	{`elle-cli/histories/jepsen/(counter|set)`, "set or counter workload"},
	{`elle-cli/histories/custom/comments\.`, "set workload"},
	{`elle-cli/histories/knossos/mutex/`, "mutex workload"},
}
