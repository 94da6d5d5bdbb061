package main

import (
	"reflect"
	"strings"
	"testing"
)

// TestEverySetting sets each variable alone. It must change the options, appear in the help, and reach the nodes of
// --local.
func TestEverySetting(t *testing.T) {
	_, help, _ := execute(t.Context(), nil, "--help")
	for _, one := range new(nodeOptions).settings() {
		variable, value := envVarName(one.flag), "1"
		if _, ok := one.field.(*durationWithUnit); ok {
			value = "1s"
		}
		s := settingSource{newRootCommand(environment{}), func(name string) string { return map[string]string{variable: value}[name] }}
		o := new(nodeOptions)
		if err := s.parseIntoFields(o.settings()); err != nil || reflect.DeepEqual(o, new(nodeOptions)) {
			t.Errorf("%s=%s changes nothing: %v", variable, value, err)
		}
		if !strings.Contains(help, "--"+one.flag+" ") || !strings.Contains(help, "["+variable+"]") {
			t.Errorf("the help lacks --%s or %s", one.flag, variable)
		}
		if args := strings.Join(s.childProcessArgs(storageOptions{}, []string{"a:1"}, 0), " "); !strings.Contains(args, "--"+one.flag+"=") {
			t.Errorf("with %s=%s a node of --local gets %s", variable, value, args)
		}
	}
}

func TestTypesOfSettings(t *testing.T) {
	for _, s := range new(nodeOptions).settings() {
		if expected, _ := parseSettingValue("1", s.field); expected == unsupportedType {
			t.Errorf("--%s fills a %T: use a type that the comment of settingGroups names, or add a case to parse", s.flag, s.field)
		}
	}
	if expected, ok := parseSettingValue("1", new(float64)); ok || expected != unsupportedType {
		t.Errorf("a field of an unknown type: %q, %v", expected, ok)
	}
}
