package framework

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// Marathon logs its flags at each start, and whole definitions with their variables at each deployment, all at the
// level INFO. Metronome runs on its code. Both log through logback, which can rewrite each message.

// logFilterText has Marathon's own pattern. The variables of a definition end where its next field begins, and
// otherwise with the message. The data of a task's status is what docker inspect says, with the variables.
const logFilterText = `<!-- Made by clusterform. -->
<configuration>
  <shutdownHook class="ch.qos.logback.core.hook.DelayingShutdownHook"/>
  <appender name="stdout" class="ch.qos.logback.core.ConsoleAppender">
    <encoder>
      <pattern>[%date] %-5level %replace(%replace(%replace(%message \(%logger:%thread\)%n%ex){
'(?s)EnvVarString[(].*?([)][)],([0-9]+,Resources[(]|[A-Za-z]*Map[(]|None,|Some[(])|$)','EnvVarString(hidden$1'}){
'(?m)^( *(- [a-z_]*(credentials|password|secret|sentry) [(*) ]*=|value:|data:) ).*','$1(hidden)'}){
'://[^/@ ]+@','://(hidden)@'}%nopex</pattern>
    </encoder>
  </appender>
  <appender name="async" class="ch.qos.logback.classic.AsyncAppender">
    <appender-ref ref="stdout"/>
    <queueSize>1024</queueSize>
  </appender>
  <root level="INFO">
    <appender-ref ref="async"/>
  </root>
</configuration>
`

// logVariable is read by every Java. Options of the command line, such as those of java_options, override it.
const logVariable = "JAVA_TOOL_OPTIONS"

const logFilterFile = "clusterform-logback.xml"

func (s *Software) logFilter() linux.File {
	return linux.File{Path: s.etc(logFilterFile), Content: []byte(logFilterText), Parents: true}
}

// logOptions is the value of logVariable. The second option is that of Play, for Metronome.
func (s *Software) logOptions() string {
	return "-Dlogback.configurationFile=" + s.logFilter().Path + " -Dlogger.file=" + s.logFilter().Path
}

// logDropIn sorts before the drop-ins of others, so that these can set the variable.
func (s *Software) logDropIn() linux.File {
	text := made + "[Service]\nEnvironment=\"" + logVariable + "=" + s.logOptions() + "\"\n"
	return linux.File{Path: "/etc/systemd/system/" + s.Name + ".service.d/00-clusterform-log.conf",
		Content: []byte(text), Parents: true}
}

// filterLog adds the filter to an instance, which doesn't restart for it. etc makes the filter's directory.
func (f *Framework) filterLog(d *daemon.Daemon, etc []string) {
	filter := d.Add("log_filter", f.logFilter(), slices.Concat(d.Needs, etc)...)
	dropIn, service := d.QuietDropIn("log_options", f.logDropIn()), steps.Service{Name: f.Name}
	dropIn.Needs = append(dropIn.Needs, filter.Key())
	filter.Words.Generated, dropIn.Asks = true, append(dropIn.Asks, service)
	dropIn.Weigh = func(c *plan.Change, in plan.Input) {
		if process, _ := service.In(in.Facts); c.IsChange() && process.Running() {
			c.Notes = append(c.Notes, f.Title+" logs passwords and variables without this filter, which takes "+
				"effect at its next start: clusterform reboot -daemon="+f.Name)
		}
	}
}
