package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// mistakesIn returns the lines with which a node rejects an environment.
func mistakesIn(environ ...string) string {
	variables := map[string]string{}
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		variables[name] = value
	}
	s := settingSource{newRootCommand(environment{}), func(name string) string { return variables[name] }}
	if err := s.checkMistakes(environ); err != nil {
		return err.Error() + "\n"
	}
	return ""
}

// TestMistakesEndTheStart checks the commands that write a data directory. Each must stop before it creates one.
func TestMistakesEndTheStart(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	variables := []string{"DATA_DIR=" + dir, "CERT_DIR=certs", "ZONE=a # b"}
	for _, args := range []string{"", "--local 1", "restore all.backup", "recover old"} {
		code, _, stderr := execute(t.Context(), variables, strings.Fields(args)...)
		if code != exitUsage || !strings.Contains(stderr, "CERT_DIR is not a setting") || !strings.Contains(stderr, `ZONE is "a # b"`) {
			t.Errorf("kvnode %s: exit code %d: %s", args, code, stderr)
		}
	}
	if _, err := os.Stat(dir); err == nil {
		t.Error("the data directory was created")
	}
}

func TestFlagOverridesMisspelledVariable(t *testing.T) {
	root := newRootCommand(environment{})
	if err := root.ParseFlags([]string{"--log-level=info", "--certs-dir="}); err != nil {
		t.Fatal(err)
	}
	s := settingSource{root, func(string) string { return "" }}
	if err := s.checkMistakes([]string{"LOGLEVEL=10", "CERT_DIR=/etc/ssl"}); err != nil {
		t.Error(err)
	}
}

func TestMisspelledVariables(t *testing.T) {
	for want, names := range map[string]string{
		"DATA_DIR":       "DATADIR data_dir data-dir DATA__DIR DATA_DIRECTORY DATA_DRI DTA_DIR ATA_DIR KVNODE_DATA_DIR SEQUITUR_DATADIR",
		"MAX_MEMORY":     "MAXMEMORY MAX_MEM MEMORY_MAX MAX_MEMROY MaxMemory",
		"ZONE":           "zone ZONES ZOEN ZONNE KVNODE_ZONE",
		"VIEW":           "VEIW VIEWS",
		"REGION":         "REGOIN REGIN",
		"LEADER_REGION":  "LEADERS_REGION LEDAER_REGOIN",
		"SHARD_COUNT":    "SHARDS KVNODE_SHARDS SHARDS_COUNT NUM_SHARDS SHARD_CONT",
		"SOCKET_ADDRESS": "SOCKET_ADDR SOCKET_ADRESS SOCKET_ADRES", //nolint:misspell // deliberate typos
		"CLUSTER_SECRET": "CLUSTER_SECERT CLUSTERSECRET SEQUITUR_CLUSTER_SECRET",
		"CERTS_DIR":      "CERT_DIR CERTIFICATES_DIR",
		"TLS_CERT":       "TLS_CERT_FILE TLS_CRT TSL_CERT",
		"CLIENTS":        "CLIENTS_FILE SEQUITUR_CLIENTS",
	} {
		for name := range strings.FieldsSeq(names) {
			if got := mistakesIn(name + "=hidden"); !strings.Contains(got, name+" is not a setting, but resembles "+want+";") || strings.Contains(got, "hidden") {
				t.Errorf("%s: got %q, want an error that names %s and no value", name, got, want)
			}
		}
	}
	if mistakesIn("DATA_DIR=/data", "DATADIR=/mnt") == "" {
		t.Error("a default of the container image hides the misspelled variable")
	}
}

func TestOrdinaryVariables(t *testing.T) {
	names := strings.Fields(`HOME PATH HOSTNAME HOST PORT USER LOGNAME LANG TERM SHELL SHLVL PWD OLDPWD _ TZ TIMEZONE TMPDIR VISUAL PAGER NO_PAGER
		SHARD TEST_SHARDS NO_PROXY NO_COLOR DEBUG NONE ONE OZONE ZONEINFO NODE NEW VIEWER LEGION REASON CLIENT CLIENT_ID SSH_CLIENT container GOMEMLIMIT GOMAXPROCS
		XDG_DATA_DIRS SSL_CERT_DIR SSL_CERT_FILE DOCKER_CERT_PATH DOCKER_TLS_CERTDIR ROCKET_ADDRESS SOCKS_ADDRESS LISTEN_FDS LISTEN_PID
		NOTIFY_SOCKET STATE_DIRECTORY LOGS_DIRECTORY MEMORY_PRESSURE_WATCH MEMORY_LIMIT LOG_DIR LOG_FILE DATABASE_DIR DATA_URL PGDATA
		AWS_REGION AWS_DEFAULT_REGION FLY_REGION _REGION REGION_NAME CLOUDSDK_COMPUTE_ZONE POD_NAME POD_IP NODE_NAME CLUSTER_NAME
		CLIENT_SECRET CLIENT_SECRET_FILE ENDPOINTS CONSISTENCY SESSION_DIR KVNODE_OF_LOCAL CLUSTER_SECRET
		CI GITHUB_ACTIONS GITHUB_PATH RUNNER_TEMP RUNNER_OS CI_NODE_TOTAL CI_PROJECT_DIR BUILD_NUMBER JENKINS_HOME WORKSPACE GOFLAGS GOCOVERDIR
		TIER FRESH NETSIM_SEED KVNODE KV_IMAGE SEQUITUR_ALERTS SEQUITUR_BROWSER SEQUITUR_HISTORIES SEQUITUR_NODES`)
	services := []string{"KUBERNETES", "SEQUITUR", "SEQUITUR_NODES", "KVNODE", "KV", "NODE1"}
	for _, one := range new(nodeOptions).settings() {
		first, _, _ := strings.Cut(envVarName(one.flag), "_")
		names, services = append(names, envVarName(one.flag)), append(services, first, envVarName(one.flag))
	}
	for _, service := range services { // Kubernetes and Docker's links add these for each service
		for suffix := range strings.FieldsSeq("SERVICE_HOST SERVICE_PORT SERVICE_PORT_HTTP PORT PORT_443_TCP PORT_443_TCP_ADDR NAME ENV_ZONE ENV_DATA_DIR") {
			names = append(names, service+"_"+suffix)
		}
	}
	for _, name := range names {
		if got := mistakesIn(name + "=1G"); got != "" {
			t.Errorf("%s: %s", name, got)
		}
	}
	if got := mistakesIn("DATADIR=", "KVNODE_ZONE=a", "ZONE=a", "SEQUITUR_CLIENTS=1", "=C:=C:\\"); got != "" {
		t.Errorf("an empty variable, the source of a setting, or a switch of the tests: %s", got)
	}
}

func TestSuspiciousValues(t *testing.T) {
	for variable, want := range map[string]string{
		"ZONE=north # first rack": "a comment", `ZONE="north" # first rack`: "a comment", "REGION= # none": "a comment", "DATA_DIR=/data ; disk": "a comment",
		`ZONE="north`: "quotation mark", `ZONE="'north'"`: "quotation mark", "LEADER_REGION=“eu”": "quotation mark", `VIEW="a:1","b:1"`: "quotation mark",
		"ZONE=$(NODE_ZONE)": "unexpanded", "DATA_DIR=${HOME}/data": "unexpanded", `CLUSTER_SECRET=open "hidden"`: "quotation mark",
		"MAX_MEMORY=512": "add a unit", "MAX_MEMORY=512MiB": "", "MAX_MEMORY=536870912": "",
		`ZONE="north"`: "", "ZONE=rack#1": "", "ZONE=rack 1": "", "ZONE=O'Hare": "", `DATA_DIR=\\host\c$\data`: "", `CLUSTER_SECRET='hidden'`: "",
	} {
		if got := mistakesIn(variable); !strings.Contains(got, want) || strings.Count(got, "\n") != min(1, len(want)) || strings.Contains(got, "hidden") {
			t.Errorf("%s: got %q, want %q", variable, got, want)
		}
	}
}

func TestUnexpandedClientSecret(t *testing.T) {
	for secret, want := range map[string]bool{"${SECRET}": true, "secret": false} {
		_, _, stderr := execute(t.Context(), []string{"CLIENT_SECRET=" + secret}, "import", "127.0.0.1:1", "/no/such/file")
		if strings.Contains(stderr, "unexpanded") != want {
			t.Errorf("%s: %s", secret, stderr)
		}
	}
}
