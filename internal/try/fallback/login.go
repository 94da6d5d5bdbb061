package fallback

import "regexp"

// AdminLogin is an account that a service may create at its first start.
type AdminLogin struct{ User, Password string }

var (
	adminPasswordSettingName = regexp.MustCompile(`(?i)admin_?pass(word)?$`)
	loginCredentialHeader    = regexp.MustCompile(`(?im)^(authorization|cookie):`)
)

// IsAdminPasswordSetting reports whether the named setting may hold the password of the default admin account.
func IsAdminPasswordSetting(name string) bool { return adminPasswordSettingName.MatchString(name) }

// AdminLogins returns the accounts to try if a service has a login but no sign-up. secrets are passwords and keys from
// its settings. header holds the lines that the user adds to every request. If those have credentials, there is nothing
// to try.
func AdminLogins(header string, secrets []string) (all []AdminLogin) {
	if loginCredentialHeader.MatchString(header) {
		return nil
	}
	for _, password := range append([]string{"admin"}, secrets...) {
		all = append(all, AdminLogin{"admin", password})
	}
	return all
}
