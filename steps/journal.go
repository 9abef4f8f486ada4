package steps

import (
	"fmt"
	"strings"
	"time"
)

// LogPosition says where to go on reading the log of a service. The zero value reads its end.
type LogPosition struct {
	Cursor string // of the journal
	File   string
	Offset int64 // in File
}

// LogFilePrefix begins the first line of an answer to ServiceLogFile: two offsets and the path follow.
// LogCursorPrefix begins the last line of an answer to Journal, if it has any entries.
const LogFilePrefix, LogCursorPrefix = "-- file: ", "-- cursor: "

// Journal asks for the last entries of a service, each with its time. Before systemd 230, these are whole seconds.
func Journal(service string, lines int, since time.Time, after LogPosition) Output {
	name := strings.TrimSuffix(unit(service), ".service")
	from := fmt.Sprint("-n ", lines)
	if after.Cursor != "" {
		from = "--after-cursor=" + Quote(after.Cursor)
	} else if !since.IsZero() { // with --since, -n would count from there
		from = fmt.Sprintf("--since=@%d", since.Unix())
	}
	matches := fmt.Sprintf("%s + %s + %s", Quote("_SYSTEMD_UNIT="+name+".service"), Quote("UNIT="+name+".service"),
		Quote("SYSLOG_IDENTIFIER="+name))
	return Output{Script: fmt.Sprintf(`[ -d /run/systemd/system ] || exit 0
form=short-unix
journalctl -n 0 -o $form >/dev/null 2>&1 || form=short-iso
journalctl --no-pager -q -a --show-cursor -o $form %s %s | tail -n %d`, from, matches, lines+1)}
}

// ServiceLogFile asks for at most the last bytes of the file to which a service logs if it has no unit of systemd.
// Mesos' packages hand what their daemons print to syslog. With the flag quiet, they write only to their log_dir.
func ServiceLogFile(service string, bytes int, after LogPosition) Output {
	name := strings.TrimSuffix(unit(service), ".service")
	return Output{Script: fmt.Sprintf(`name=%s
own=
if [ -e "/etc/$name/quiet" ] || [ -e "/etc/$name/?quiet" ]; then
  dir=$(cat "/etc/$name/log_dir" 2>/dev/null) || dir=/var/log/mesos
  for file in "$dir/$name.INFO" "$dir/mesos-agent.INFO"; do [ -n "$own" ] || own=$(readlink -e "$file"); done
fi
[ -n "$own" ] || [ ! -d /run/systemd/system ] || [ -e "/run/systemd/generator.late/$name.service" ] || exit 0
for file in "$own" "/var/log/upstart/$name.log" "/var/log/$name.log" "/var/log/$name/$name.log" /var/log/syslog \
  /var/log/messages; do
  case $file in */syslog | */messages) [ ! -d /run/systemd/system ] || break ;; esac
  [ -s "$file" ] || continue
  size=$(($(wc -c <"$file"))) from=%d
  [ "$file" = %s ] && [ "$from" -le "$size" ] || from=0
  [ $((size - from)) -le %d ] || from=$((size - %[4]d))
  printf '%%s\n' "%s$from $size $file"
  tail -c +$((from + 1)) "$file" | head -c $((size - from))
  break
done`, Quote(name), after.Offset, Quote(after.File), bytes, LogFilePrefix)}
}
