package fallback

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/project"
)

// startupFinder holds the state of Startup.
type startupFinder struct {
	project.Requirements
	src           *sourceIndex
	tree          project.FileList
	uses          *usageGraph
	vars          *envVarSet
	configs       []*configFile
	missingConfig string   // a configuration file that the source names and that has no example
	subcommands   []string // subcommands that appear to start a server
	embedded      bool     // the program imports an embedded store
}

// Startup guesses the requirements for starting a program. module lists the files of its module. The settings in given
// override all others; the first one for a name wins. Startup fails if the program loads an unreadable .env file.
func Startup(source project.Source, module project.FileList, given []project.Setting) (*project.Requirements, error) {
	src := indexSource(source)
	f := &startupFinder{src: src, tree: withRestOfRepository(module, src.Root), uses: buildUsageGraph(src)}
	f.Servers, f.Files = src.Servers(), map[string]string{}
	f.embedded = src.FindImport(project.EmbeddedStores...) != ""
	f.vars = findEnvVars(src, f.uses)
	f.findConfigFiles()
	written, err := f.settingsFromFiles()
	if err != nil {
		return nil, err
	}
	settings := slices.Concat(given, written)
	f.chooseDatabase(settings)
	f.buildEnv(settings)
	f.replaceUnusableConfigValues()
	f.generateConfigFile()
	f.replaceDotenvFiles()
	f.copyFilesToImagePaths()
	f.addDataDirs()
	f.findCandidateArgs()
	f.findServerPorts()
	f.findSchema()
	f.Migrates = migratesAtStartup(src, f.migrationsEnabled())
	return &f.Requirements, nil
}

// withRestOfRepository returns the files of the module at root, and the rest of the repository if it starts one or two
// levels above root. It omits other modules.
func withRestOfRepository(module project.FileList, root string) project.FileList {
	ups := []string{".", "..", "../.."}
	i := slices.IndexFunc(ups, func(up string) bool { return project.Exists(path.Join(root, up, ".git")) })
	if i <= 0 {
		return module
	}
	all := slices.Concat(module, project.ListFiles(path.Join(root, ups[i])))
	all.SortByDistance()
	return all
}

// DirMarker is the name of the file that stands for an otherwise empty directory among the files of a program.
const DirMarker = ".keep"

var missingFileError = regexp.MustCompile(`\b(?:open|mkdir|stat|lstat|chdir) ([\w./-]+): no such file or directory`)

// MissingDirs returns the directories that an installer would have created, judging by the errors in the output of a
// program. They are relative to the working directory, which is the root of the simulated disk. A path with an
// extension is taken for a file in such a directory.
func MissingDirs(output string) (dirs []string) {
	for _, m := range missingFileError.FindAllStringSubmatch(output, -1) {
		dir := path.Clean("/" + m[1])
		if path.Ext(dir) != "" {
			dir = path.Dir(dir)
		}
		if !project.Exists("."+dir) && !strings.Contains(m[1], "..") {
			dirs = append(dirs, dir[1:])
		}
	}
	return dirs
}

// ResemblesPort reports whether port may have been chosen in place of a server's default, as 5430 or 4432 for 5432.
func ResemblesPort(port, defaultPort int) bool {
	distance := max(port-defaultPort, defaultPort-port)
	return distance < 10 || distance%1000 == 0
}
