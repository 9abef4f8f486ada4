# The script that starts, checks and drains Jenkins, on a host and in a container.

locals {
  control = <<-EOT
    #!/bin/sh
    # control start COMMAND... | drain | healthy
    here=$(dirname "$0")
    run=$${RUNTIME_DIRECTORY:-$here}

    # The process may be older than the files here, so start keeps its port and login for drain.
    ask() { curl -q -fsS -m 20 --noproxy '*' -K "$run/access" -b "$run/cookies" -c "$run/cookies" "$@"; }
    post() { ask -o /dev/null -X POST -H "Jenkins-Crumb: $(ask "$url/crumbIssuer/api/json" | sed 's/.*"crumb":"\([^"]*\)".*/\1/')" "$url/$1"; }
    busy() { ask "$url/computer/api/json?tree=busyExecutors" | grep -q '"busyExecutors":[1-9]'; }

    case $1 in
    start)
      set -e
      shift
      (umask 077 && cat "$here/login" >"$run/access")
      echo http://127.0.0.1:${var.port} >"$run/url"
      # Without the wizard, a new Jenkins is open until configuration as code closes it, and stays open
      # if that plugin doesn't load. With this file, nobody can log in until then.
      [ -s "$JENKINS_HOME/config.xml" ] || cat >"$JENKINS_HOME/config.xml" <<'XML'
    <?xml version='1.1' encoding='UTF-8'?>
    <hudson>
      <useSecurity>true</useSecurity>
      <authorizationStrategy class="hudson.security.FullControlOnceLoggedInAuthorizationStrategy">
        <denyAnonymousReadAccess>true</denyAnonymousReadAccess>
      </authorizationStrategy>
      <securityRealm class="hudson.security.SecurityRealm$None"/>
    </hudson>
    XML
      # Declared plugins are links, so that those that somebody else installed stay.
      mkdir -p "$JENKINS_HOME/plugins"
      find "$JENKINS_HOME/plugins" -maxdepth 1 -lname '${local.programs}/*' -delete
      for name in ${join(" ", keys(var.plugins))}; do
        ln -sf "${local.programs}/$name.jpi" "$JENKINS_HOME/plugins/$name.jpi"
      done
      export CASC_JENKINS_CONFIG="$here/jenkins.yaml,$here/security.yaml,$here/more.yaml"
      exec "$@"
      ;;
    drain)
      # Quiet mode pauses pipelines, which then keep their executors. So it begins only when no build
      # runs, and ends again if one has started just before.
      url=$(cat "$run/url") end=$(($(date +%s) + ${var.wait_for_builds}))
      while [ "$(date +%s)" -lt "$end" ]; do
        if ! busy; then
          post quietDown
          busy || exit 0
          post cancelQuietDown
        fi
        sleep 2
      done
      echo "Builds may still run after ${var.wait_for_builds} seconds. Jenkins stops anyway." >&2
      ;;
    healthy)
      url=http://127.0.0.1:${var.port}
      status=$(curl -q -s -m 20 --noproxy '*' -o /dev/null -w '%%{http_code}' "$url/api/json")
      [ "$status" = 403 ] || { echo "an anonymous request gets the status $status, not 403" >&2; exit 1; }
      plugins=$(curl -q -fs -m 20 --noproxy '*' -K "$here/login" "$url/pluginManager/api/json?tree=plugins%5BshortName,active%5D") ||
        { echo "admin can't log in: see whether configuration-as-code has all plugins that it depends on" >&2; exit 1; }
      for name in ${join(" ", distinct(concat(local.needed, keys(var.plugins))))}; do
        printf '%s\n' "$plugins" | tr '{' '\n' | grep -F "\"shortName\":\"$name\"" | grep -q '"active":true' ||
          { echo "the plugin $name isn't active: add the plugins that it depends on" >&2; exit 1; }
      done
      ;;
    esac
  EOT
}
