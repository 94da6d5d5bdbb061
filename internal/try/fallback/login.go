package fallback

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// AdminLogin is an account that a service may create at its first start.
type AdminLogin struct{ User, Email, Password string }

var (
	adminPasswordSettingName = regexp.MustCompile(`(?i)admin_?pass(word)?$`)
	loginCredentialHeader    = regexp.MustCompile(`(?im)^(authorization|cookie):`)
	passwordColumn           = regexp.MustCompile(`(?i)^(hashed|encrypted)?_?passw(or)?d_?(hash|digest)?$`)
)

// IsAdminPasswordSetting reports whether the named setting may hold the password of the default admin account.
func IsAdminPasswordSetting(name string) bool { return adminPasswordSettingName.MatchString(name) }

// AdminLogins returns the accounts to try if a service has a login but no sign-up. secrets are passwords and keys from
// its settings, passwords are from its source, and tables hold the rows with which its database starts. header holds the
// lines that the user adds to every request. If those have credentials, there is nothing to try.
func AdminLogins(header string, secrets, passwords []string, tables map[string][]map[string]any) (all []AdminLogin) {
	if loginCredentialHeader.MatchString(header) {
		return nil
	}
	admin := AdminLogin{User: "admin", Email: "admin@example.com"}
	for _, admin.Password = range append([]string{"admin"}, secrets...) {
		all = append(all, admin)
	}
	if account, found := seededAccount(tables); found {
		for _, account.Password = range slices.Concat(passwords, secrets, []string{"admin"}) {
			if !slices.Contains(all, account) {
				all = append(all, account)
			}
		}
	}
	return all
}

// seededAccount returns the names in a row that has a password. It prefers a row that mentions an administrator.
func seededAccount(tables map[string][]map[string]any) (best AdminLogin, found bool) {
	for _, table := range slices.Sorted(maps.Keys(tables)) {
		for _, row := range tables[table] {
			texts, hasPassword := map[string]string{}, false
			for column, value := range row {
				text, _ := value.(string)
				texts[strings.ReplaceAll(strings.ToLower(column), "_", "")] = text
				hasPassword = hasPassword || text != "" && passwordColumn.MatchString(column)
			}
			user := cmp.Or(texts["username"], texts["login"], texts["email"], texts["name"])
			if !hasPassword || user == "" {
				continue
			}
			account := AdminLogin{User: user, Email: cmp.Or(texts["email"], user)}
			if strings.Contains(strings.ToLower(fmt.Sprint(slices.Collect(maps.Values(texts)))), "admin") {
				return account, true
			}
			best, found = cmp.Or(best, account), true
		}
	}
	return best, found
}
