package judgecmd

import (
	"strings"
	"testing"
)

// TestExitCodeWithFlags checks histories whose lines are separated by semicolons.
func TestExitCodeWithFlags(t *testing.T) {
	const writeSkew = "a begin; a list x []; a append y 1; a commit; b begin; b list y []; b append x 1; b commit"
	t.Chdir(t.TempDir())
	for _, c := range []struct {
		want           int
		flags, history string
	}{
		{1, "--cut --initial 0", "a write x 1; a read x 0"},
		{1, "--cut --initial :x=0.0", "a write x 1; a swap x 0 2"},
		{0, "--cut --initial 0 --initial x=5", "a write x 1; a read x 0"},
		{0, "--cut", "a read z 9 token=t; b write x 1 token=t; c read x - after=t"},
		{0, "--cut", "a list z [9] token=t; b write x 1 token=t; c read x - after=t"},
		{0, "--cut", "a begin; a read z 9 after=t; a write x 1 token=t; a commit; c read x - after=t"},
		{0, "--cut", "a write (ignored) 1; a read z 9 token=t"},
		{1, "--cut", "a write x 1; a read z 9 token=t; c read x - after=t"},
		{1, "--cut", "a write x 1 token=t; c read z 9 after=t; c read x -"},
		{1, "--stream", "c write r 1; " + writeSkew},
		{0, "--stream --level read-atomic", "c write r 1; " + writeSkew},
		{0, "", `{"session":"a","op":"write","key":"k","value":{"type":"x","process":1}}`},
		{0, "", `{"key":"\"}","value":{"type":"x","f":1},"session":"a","op":"write"}`},
		{0, "", `{"session":"a","op":"write","key":"k","value":1,"type":"x","process":1}`},
		{0, "", "a write x - unknown value=v; b read x 2 value=v"},
		{2, "--exact", "a write x - unknown value=v; b read x 2 value=v"},
		{2, "--exact --stream", "a write x - unknown value=v; b read x 2 value=v"},
		{1, "--exact", "a write x - unknown value=v; b read x 2 value=w"},
		{2, "--exact", "a delete x unknown; b read x 2"},
		{1, "--exact", "a write x - unknown; b write x 1; b read x -"},
		{3, "", "a write x 1; a delete x unknown; b read x 2"},
		{3, "--stream", "a write x 1; a delete x unknown; b read x 2"},
		{3, "--level linearizable", "a delete x unknown start=1; b read x 2 start=2 end=3"},
		{1, "", "a write x 1; a delete x unknown; b read x 2 value=v"},
		{1, "", "a write x 1; a delete x unknown; b read x 2; b read x 3"},
		{1, "", "a delete x; b read x 2"},
		{1, "--initial 0", "a write x 0 unknown; b read x 2"},
		{1, "", "0 :invoke :write nil; 1 :invoke :read nil; 1 :ok :read 2"},
		{1, "--stream", "0 :invoke :write nil; 1 :invoke :read nil; 1 :ok :read 2"},
		{0, "--cut", `{"session":1,"txn":1,"ops":[{"op":"write","key":"x","value":1}]}; ` +
			`{"session":1,"op":"read","key":"z","value":9}; {"session":1,"txn":1,"ops":[{"op":"delete","key":"x"}]}; ` +
			`{"session":2,"op":"read","key":"x","value":1}`},
		{2, "", `{"session":1,"op":"delete","key":"x"}; {"op":"read","key":"x","value":7,"exact":false}`},
		{0, "", "0 :ok :write [1 6]; 0 :invoke :read [1 nil]; 0 :ok :read 6"},
		{1, "", `{:type :invoke :f :put :key 1 :value "a"}; {:type :ok :f :put :value "a"}; {:type :ok :f :get :key 1}`},
		{0, "", `{:type :invoke :f :get :key 1}; {:type :ok :f :get :value ""}`},
		{1, "--level linearizable", "{:type :invoke :f :read :time 3}; {:type :ok :f :read :value 1 :time 4}; " +
			"{:type :invoke :f :write :value 1 :process 1 :time 5}; {:type :info :f :write :process 1}"},
	} {
		write(t, "h", strings.ReplaceAll(c.history, "; ", "\n")+"\n")
		if stdout, stderr, code := run(t.Context(), t, "", strings.Fields(c.flags+" h")...); code != c.want {
			t.Errorf("%s with %q: exit code %d, want %d\n%s%s", c.history, c.flags, code, c.want, stdout, stderr)
		}
	}
}
