package jetty

import "testing"

func FuzzRealmAdmitsNoEmptyPassword(f *testing.F) {
	f.Add("admin: admin, admin\nb = OBF:1v2j1uum1xtv1zej1zer1xtn1uvk1v1v,user\n")
	f.Add("a: MD5:5f4dcc3b5aa765d61d8327deb882cf99\nb: CRYPT:x\nc\nd: \"e,f\"\ng: OBF:U0aaa")
	f.Fuzz(func(t *testing.T, text string) {
		r, err := ParseRealm([]byte(text))
		if err != nil {
			return
		}
		for name := range r.users {
			if _, ok := r.Check(name, ""); ok {
				t.Errorf("%q logs in without a password", name)
			}
		}
	})
}
