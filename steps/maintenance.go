package steps

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
)

// Mark writes one line to a file that only root may read. Such a file tells the next run how far a
// killed one came, so it has no backup and no place in a rollback.
func Mark(label, file, line string) Command {
	return Command{Label: label, Script: fmt.Sprintf("umask 077\nmkdir -p %s && printf '%%s\\n' %s >%s && mv %[3]s %s\n",
		Quote(path.Dir(file)), Quote(line), Quote(file+".new"), Quote(file))}
}

// Unmark removes the file of Mark.
func Unmark(label, file string) Command {
	return Command{Label: label, Script: "rm -f " + Quote(file) + "\n"}
}

const bootID = "/proc/sys/kernel/random/boot_id"

// Boot asks which boot this is, and how far it has come.
var Boot = Output{Script: "cat " + bootID + "; systemctl is-system-running 2>/dev/null"}

// BootOf reads the answer to Boot. The id is "" if it is unknown.
func BootOf(f plan.Facts) (id, state string) {
	answer, _ := Boot.In(f)
	id, state, _ = strings.Cut(strings.TrimSpace(string(answer.Stdout)), "\n")
	return id, state
}

// Reboot ends a boot, and waits until the next one has started everything. The lane connects again,
// and takes its lock again.
type Reboot struct {
	From    string // the id of the boot; if it has ended already, Reboot only waits
	Timeout time.Duration
}

func (Reboot) Describe() string { return "reboot" }

func (Reboot) Traits() plan.Traits { return plan.Traits{Heavy: true} }

// Script asks the host to go down.
func (o Reboot) Script() string {
	return `[ "$(cat ` + bootID + `)" = ` + Quote(o.From) + ` ] || exit 0
sync
if [ -d /run/systemd/system ]; then systemctl --no-block reboot; else shutdown -r now; fi`
}

// Wait is the second half of the operation. While the host is away, the lane answers Boot with the
// reason in Stderr.
func (o Reboot) Wait() WaitFor {
	return WaitFor{What: "the host to boot", Queries: []plan.Query{Boot}, Timeout: o.Timeout, Interval: 2 * time.Second,
		Hint: "Look at its console. If it answers, systemctl list-jobs shows what it waits for.",
		Until: func(f plan.Facts) (bool, string) {
			switch id, state := BootOf(f); {
			case id == "":
				answer, _ := Boot.In(f)
				return false, string(answer.Stderr)
			case id == o.From:
				return false, "it hasn't gone down yet"
			default:
				return state != "initializing" && state != "starting", "it is starting its services"
			}
		}}
}

// Inhibitors asks logind for the locks of systemd-inhibit, which systemctl ignores in root's scripts.
// The output of systemd-inhibit --list differs between versions.
var Inhibitors = Output{Script: "busctl --auto-start=no call org.freedesktop.login1 /org/freedesktop/login1 " +
	"org.freedesktop.login1.Manager ListInhibitors 2>/dev/null"}

// inhibitor matches what, who, why, mode, user and process (org.freedesktop.login1(5)).
var inhibitor = regexp.MustCompile(strings.Repeat(`"((?:[^"\\]|\\.)*)" `, 4) + `\d+ (\d+)`)

// ShutdownBlockers reads the answer to Inhibitors: who blocks a reboot, "" for nobody.
func ShutdownBlockers(f plan.Facts) string {
	answer, _ := Inhibitors.In(f)
	var names []string
	for _, m := range inhibitor.FindAllStringSubmatch(string(answer.Stdout), -1) {
		if strings.Contains(m[1], "shutdown") && strings.HasPrefix(m[4], "block") {
			names = append(names, fmt.Sprintf("%s (PID %s: %s)", m[2], m[5], m[3]))
		}
	}
	return strings.Join(names, ", ")
}

// Uninhibited waits until nobody blocks a reboot.
func Uninhibited(timeout time.Duration) WaitFor {
	return WaitFor{What: "the end of the locks against shutdown", Queries: []plan.Query{Inhibitors}, Timeout: timeout,
		Interval: 2 * time.Second, Hint: "Let that process finish, or end it.",
		Until: func(f plan.Facts) (bool, string) {
			blockers := ShutdownBlockers(f)
			return blockers == "", "shutdown is blocked by " + blockers
		}}
}

// RebootReasons asks why the host needs a reboot, one reason in each line. Debian writes
// reboot-required only if unattended-upgrades is installed, so the kernels are checked too. The boot is the
// start of process 1, because that of a container is later than its kernel's.
var RebootReasons = Output{Script: `[ ! -e /run/reboot-required ] || echo 'a package asks for a reboot'
booted=$(($(sed -n 's/^btime //p' /proc/stat) + $(sed 's/.*) //' /proc/1/stat | cut -d' ' -f20) / 100))
for k in /boot/vmlinuz-*; do
  if [ -f "$k" ] && [ "$(stat -c %Z "$k")" -gt "$booted" ]; then
    echo "${k#/boot/} was installed after the last boot"
  fi
done
if command -v needs-restarting >/dev/null && needs-restarting -r 2>/dev/null | grep -q 'Reboot is required'; then
  echo 'needs-restarting asks for a reboot'
fi
exit 0`}

// RefreshAll updates the lists of available packages. Unlike RefreshPackages, it fails if any
// repository does.
type RefreshAll struct{}

func (RefreshAll) Describe() string { return "update the package lists" }

func (RefreshAll) script() (string, error) { return "cf_refresh_all", nil }

// Upgrade installs the newest versions of all packages except Keep and those on hold, and new packages
// that these need. Apt removes none; dnf and yum replace obsolete ones. Files stay as they are.
type Upgrade struct{ Keep, Files []string }

func (Upgrade) Describe() string { return "upgrade the packages" }

func (Upgrade) Traits() plan.Traits { return plan.Traits{Heavy: true} }

func (o Upgrade) script() (string, error) {
	const script = `cf_save_files%s
( cf_upgrade "$@" )
status=$?
cf_return_files%[1]s
exit "$status"`
	return o.keeping() + fmt.Sprintf(script, words(o.Files)), checkPackage(o.Keep...)
}

// keeping returns a script that sets its arguments to the options with which the package manager
// leaves Keep alone. Apt gets pins in a temporary file: holds would outlast a killed run.
func (o Upgrade) keeping() string {
	var names strings.Builder
	for _, name := range o.Keep {
		names.WriteString(" " + Quote(name))
	}
	return `set --
if command -v apt-get >/dev/null; then
  pins=$(mktemp) || exit
  trap 'rm -f "$pins"' EXIT
  for p in` + names.String() + `; do
    dpkg-query -W -f='Package: ${Package}\nPin: version ${Version}\nPin-Priority: 1001\n\n' -- "$p" 2>/dev/null
  done >"$pins"
  [ ! -f /etc/apt/preferences ] || cat /etc/apt/preferences >>"$pins"
  set -- -o Dir::Etc::Preferences="$pins" --with-new-pkgs
else
  successors=$(cf_successors` + names.String() + `) || exit
  for p in` + names.String() + ` $successors; do set -- "$@" --exclude="$p"; done
fi
`
}

// Query asks what the operation would install, according to the lists that the host has.
func (o Upgrade) Query() Output {
	script := o.keeping() + `export LC_ALL=C
if command -v apt-get >/dev/null; then
  list=$(apt-get -s -q -o Debug::NoLocking=1 "$@" upgrade) || exit
  printf '%s\n' "$list" | sed -n 's/^Inst \([^ ]*\) \(\[\([^]]*\)\] \)\{0,1\}(\([^ ]*\) .*/\1 \4 \3/p'
  printf '%s\n' "$list" |
    awk '/^[^ ]/ { kept = /kept back:|due to phasing:/; next } kept { print "` + keptBack + `", $0 }'
  exit
fi
list=$(cf_updates "$@") || exit
printf '%s\n' "$list" | while read -r kind p version successor; do
  case $kind in
  upgrade) echo "${p%.*} $version $(rpm -q --qf '%{VERSION}-%{RELEASE}\n' -- "$p" | grep -v ' ' | tail -n 1)" ;;
  obsolete) printf '%s\n' "$successor" "` + obsolete + ` $p $version $successor" ;;
  esac
done | awk 'NF == 5 ? !rows[$0]++ : !versions[$1 " " $2]++'`
	return Output{Timeout: 2 * time.Minute, Script: Library(script) + script}
}

// obsolete begins the lines of an answer that are about a package which another one replaces.
const obsolete = "-"

// keptBack begins the lines of an answer that list packages whose upgrades apt doesn't install.
const keptBack = "="

// KeptBack reads the answer to Query: the packages that have an upgrade, and won't get it.
func (o Upgrade) KeptBack(f plan.Facts) (names []string) {
	answer, _ := o.Query().In(f)
	for line := range strings.Lines(string(answer.Stdout)) {
		if list, found := strings.CutPrefix(line, keptBack); found {
			names = append(names, strings.Fields(list)...)
		}
	}
	return names
}

var obsoletedByPatch = plan.Rule{Kind: plan.Deletes,
	When: "`patch` installs a package that obsoletes another one, with dnf or yum."}

// Obsolete reads the answer to Query: the packages that others replace.
func (o Upgrade) Obsolete(f plan.Facts) (list []plan.Effect) {
	answer, _ := o.Query().In(f)
	for line := range strings.Lines(string(answer.Stdout)) {
		if w := strings.Fields(line); len(w) == 5 && w[0] == obsolete {
			list = append(list, obsoletedByPatch.On("the package "+w[1],
				fmt.Sprintf("%s %s obsoletes version %s", w[3], w[4], w[2]), ""))
		}
	}
	return list
}

// Pending reads the answer to Query: the versions before and after, by package.
func (o Upgrade) Pending(f plan.Facts) (list []plan.Delta, err error) {
	answer, _ := o.Query().In(f)
	if answer.Status != 0 {
		return nil, fmt.Errorf("%s", cmp.Or(tail(string(answer.Stderr), 1), "the package manager doesn't answer"))
	}
	for line := range strings.Lines(string(answer.Stdout)) {
		words := append(strings.Fields(line), "")
		if len(words) > 2 && words[0] != obsolete && words[0] != keptBack {
			list = append(list, plan.Delta{Field: words[0], After: words[1], Before: words[2]})
		}
	}
	return list, nil
}
