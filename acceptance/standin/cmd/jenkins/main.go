// Command jenkins is a test double of "java -jar jenkins.war". It has only the behaviour that the
// module jenkins depends on:
//
//   - It is open to everybody unless config.xml or configuration as code closes it.
//   - It silently leaves out plugins with missing dependencies, and fails on invalid configuration.
//   - It answers 503 while it starts, and needs a crumb and its cookie for each POST.
//   - It runs the shell command of a job, unless it is in quiet mode. Builds end with it.
package main

import (
	"archive/zip"
	"crypto/rand"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io/fs"
	"log"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"go.yaml.in/yaml/v3"
)

var home = os.Getenv("JENKINS_HOME")

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

type plugin struct {
	ShortName string `json:"shortName"`
	Active    bool   `json:"active"`
}

// plugins knows only direct dependencies, on one line.
func plugins() (out []plugin) {
	files, _ := filepath.Glob(home + "/plugins/*.jpi")
	for _, file := range files {
		archive, err := zip.OpenReader(file)
		if err != nil {
			continue
		}
		manifest, _ := fs.ReadFile(archive, "META-INF/MANIFEST.MF")
		_, needs, _ := strings.Cut(string(manifest), "Plugin-Dependencies:")
		p := plugin{strings.TrimSuffix(filepath.Base(file), ".jpi"), true}
		for _, m := range regexp.MustCompile(`([\w-]+):\d`).FindAllStringSubmatch(needs, -1) {
			p.Active = p.Active && slices.Contains(files, home+"/plugins/"+m[1]+".jpi")
		}
		out = append(out, p)
	}
	return out
}

// configure opens the port for agents. It returns whether anonymous users are shut out, and the
// passwords of the others.
func configure(loaded []plugin) (closed bool, users map[string]string) {
	stored, _ := os.ReadFile(home + "/config.xml")
	var config struct {
		On   bool `xml:"useSecurity"`
		Deny bool `xml:"authorizationStrategy>denyAnonymousReadAccess"`
	}
	if len(stored) > 0 {
		check(xml.Unmarshal([]byte(strings.Replace(string(stored), "'1.1'", "'1.0'", 1)), &config))
	}
	if !slices.Contains(loaded, plugin{"configuration-as-code", true}) {
		return config.On && config.Deny, nil
	}
	var code struct {
		Jenkins struct {
			Port  int `yaml:"slaveAgentPort"`
			Realm struct {
				Local struct {
					Users []struct{ ID, Password string }
				}
			} `yaml:"securityRealm"`
			Strategy map[string]map[string]bool `yaml:"authorizationStrategy"`
		}
	}
	for file := range strings.SplitSeq(os.Getenv("CASC_JENKINS_CONFIG"), ",") {
		text, err := os.ReadFile(file)
		check(err)
		check(yaml.Unmarshal(text, &code))
	}
	if code.Jenkins.Port > 0 {
		go func() { check(http.ListenAndServe(fmt.Sprint(":", code.Jenkins.Port), http.NotFoundHandler())) }()
	}
	users = map[string]string{}
	for _, u := range code.Jenkins.Realm.Local.Users {
		users[u.ID] = regexp.MustCompile(`\^?\$\{\w*\}`).ReplaceAllStringFunc(u.Password, func(s string) string {
			if literal, escaped := strings.CutPrefix(s, "^"); escaped {
				return literal
			}
			return os.ExpandEnv(s)
		})
	}
	read, set := code.Jenkins.Strategy["loggedInUsersCanDoAnything"]["allowAnonymousRead"]
	return set && !read, users
}

// api serves those who have access.
func api(loaded []plugin) http.Handler {
	var busy atomic.Int32
	var quiet atomic.Bool
	mux := http.NewServeMux()
	get := func(path string, answer func(*http.Request) any) {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, r *http.Request) {
			_ = json.NewEncoder(w).Encode(answer(r))
		})
	}
	post := func(path string, do func(*http.Request)) {
		mux.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) {
			if c, err := r.Cookie("JSESSIONID"); err != nil || r.Header.Get("Jenkins-Crumb") != "crumb"+c.Value {
				http.Error(w, "No valid crumb was included in the request", http.StatusForbidden)
				return
			}
			do(r)
		})
	}
	mux.HandleFunc("GET /crumbIssuer/api/json", func(w http.ResponseWriter, _ *http.Request) {
		session := rand.Text()
		http.SetCookie(w, &http.Cookie{Name: "JSESSIONID", Value: session, Path: "/"})
		crumb := map[string]string{"crumb": "crumb" + session, "crumbRequestField": "Jenkins-Crumb"}
		_ = json.NewEncoder(w).Encode(crumb)
	})
	job := func(name string) string { return home + "/job-" + filepath.Base(name) }
	get("/api/json", func(*http.Request) any { return map[string]bool{"quietingDown": quiet.Load()} })
	get("/pluginManager/api/json", func(*http.Request) any { return map[string]any{"plugins": loaded} })
	get("/computer/api/json", func(*http.Request) any { return map[string]any{"busyExecutors": busy.Load()} })
	get("/job/{name}/lastBuild/api/json", func(r *http.Request) any {
		result, _ := os.ReadFile(job(r.PathValue("name")) + ".result")
		return map[string]string{"result": string(result)}
	})
	post("/quietDown", func(*http.Request) { quiet.Store(true); log.Print("quiet mode") })
	post("/cancelQuietDown", func(*http.Request) { quiet.Store(false) })
	post("/createItem", func(r *http.Request) {
		var project struct {
			Command string `xml:"builders>hudson.tasks.Shell>command"`
		}
		check(xml.NewDecoder(r.Body).Decode(&project))
		check(os.WriteFile(job(r.URL.Query().Get("name")), []byte(project.Command), 0o600))
	})
	post("/job/{name}/build", func(r *http.Request) {
		if quiet.Load() {
			return
		}
		busy.Add(1)
		go func(script string) {
			defer busy.Add(-1)
			if exec.Command("sh", script).Run() == nil {
				check(os.WriteFile(script+".result", []byte("SUCCESS"), 0o600))
			}
		}(job(r.PathValue("name")))
	})
	return mux
}

func main() {
	port := "8080"
	for i, arg := range os.Args {
		if arg == "-jar" {
			_, err := os.Stat(os.Args[i+1])
			check(err)
		} else if p, ok := strings.CutPrefix(arg, "--httpPort="); ok {
			port = p
		}
	}
	loaded, began := plugins(), time.Now()
	closed, users := configure(loaded)
	log.Printf("closed: %v, arguments: %q", closed, os.Args[1:])
	next := api(loaded)
	log.Fatal(http.ListenAndServe(":"+port, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch user, password, known := r.BasicAuth(); {
		case time.Since(began) < 3*time.Second:
			w.WriteHeader(http.StatusServiceUnavailable)
		case known && (password == "" || users[user] != password):
			w.WriteHeader(http.StatusUnauthorized)
		case !known && closed:
			w.WriteHeader(http.StatusForbidden)
		default:
			next.ServeHTTP(w, r)
		}
	})))
}
