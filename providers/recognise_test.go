package providers

import "testing"

func TestLikelySecret(t *testing.T) {
	for _, c := range []struct {
		name, value string
		want        bool
	}{
		{"DB_PASSWORD", "tiger", true}, {"AWS_SECRET_ACCESS_KEY", "wJalr+/x=", true}, {"API_KEY", "1234567", true},
		{"o", "user=ann,pass=tiger", true}, {"o", "user=ann%tiger", true}, {"o", "user=ann,bypass=on", false},
		{"DB_PASS", "tiger", true}, {"MYSQL_PWD", "tiger", true}, {"CACHE_BYPASS", "admin", false},
		{"docker_config", `{"auths": {"r": {"auth": "b3BzOnB3"}}}`, true}, {"JAVA_OPTS", "-Dstore.password=changeit", true},
		{"DATABASE_URL", "postgres://web:tiger@db.example.com/web", true}, {"HOME_URL", "https://example.com:8443/@web", false},
		{"credentials", "file:///etc/mesos/credentials", false}, {"jwt_secret_key", "/etc/mesos/key", false}, {"PASSWORD", "", false},
		{"authenticate_tokens", "true", false}, {"token_timeout", "30secs", false}, {"keyboard", "german", false}, {"isolation", "cgroups/cpu", false},
	} {
		if got := LikelySecret(c.name, c.value); got != c.want {
			t.Errorf("%s=%s: %v", c.name, c.value, got)
		}
	}
}

func TestMegabytes(t *testing.T) {
	for n, want := range map[float64]string{0: "0MB", 512: "512MB", 14336: "14GB", 128.5: "131584KB", 0.1: "104858B"} {
		if got := Megabytes(n); got != want {
			t.Errorf("%v is %s, want %s", n, got, want)
		}
	}
}
