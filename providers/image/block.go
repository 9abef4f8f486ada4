package image

import (
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
)

// stageBody is what every stage has, the final one among them.
type stageBody struct {
	From    providers.Attr[Origin]               `cf:"from" doc:"base image: scratch, the name of a stage, an image with a tag or a digest, or another image block"`
	Workdir providers.Attr[string]               `cf:"workdir" doc:"working directory of the steps and of the app; created if missing, and owned by the image's user (a user name must exist in the base image, a UID need not)"`
	Env     providers.Attr[map[string]string]    `cf:"env" doc:"environment variables of the steps and of the app"`
	Path    providers.Attr[providers.StringList] `cf:"path" doc:"directories to prepend to PATH"`
	Arg     providers.Attr[map[string]string]    `cf:"arg" doc:"build-time variables, visible to the steps only"`
	Shell   providers.Attr[providers.StringList] `cf:"shell" doc:"shell for commands that are strings; default: /bin/sh -ec, which stops at the first error"`
	Runs    []runBlock                           `cf:"run,block" reaches:"nothing" doc:"a command; steps run in the order in which they are written"`
	Copies  []copyBlock                          `cf:"copy,block" reaches:"nothing" doc:"copies files from the context, a stage, an image, a Git repository or a URL"`
	// These are steps, too.
	Takes       []takeBlock      `cf:"take,block" reaches:"nothing" doc:"copies binaries, paths or packages from another stage, with their libraries and other dependencies"`
	Accounts    []accountBlock   `cf:"account,block" reaches:"nothing" doc:"a user with its group, or only a group, in /etc/passwd and /etc/group; needs no binaries in the image"`
	Directories []directoryBlock `cf:"directory,block" reaches:"nothing" doc:"a directory with this owner and mode; created if missing"`
}

type stageBlock struct {
	stageBody
	Name     string                 `cf:",label"`
	Range    diag.Range             `cf:",range"`
	Platform providers.Attr[string] `cf:"platform" doc:"default: the image's; \"builder\" for the builder's own, with TARGETOS and TARGETARCH for cross compilers"`
}

type imageBlock struct {
	stageBody
	Stages      []stageBlock                         `cf:"stage,block" reaches:"nothing" doc:"a build stage; unused stages aren't built"`
	Dockerfile  *dockerfileBlock                     `cf:"dockerfile,block" reaches:"nothing" doc:"an existing Dockerfile instead of stages and steps"`
	Shrink      *shrinkBlock                         `cf:"shrink,block" reaches:"nothing" doc:"instead of from: another image with its configuration, without the files that a running app doesn't need"`
	Builder     providers.Attr[providers.Ref]        `cf:"builder" doc:"a builder block; default: detected"`
	Nodes       []nodeBlock                          `cf:"node,block" reaches:"nothing" doc:"a separate builder for one of the platforms, to avoid emulation"`
	Platforms   providers.Attr[providers.StringList] `cf:"platforms" doc:"target platforms, such as linux/amd64 and linux/arm64; default: the builder's own"`
	Context     providers.Attr[string]               `cf:"context" doc:"build context directory; default: the directory of the configuration"`
	Ignore      providers.Attr[providers.StringList] `cf:"ignore" doc:"patterns of files to ignore, applied after the patterns of the ignore file"`
	IgnoreFile  providers.Attr[string]               `cf:"ignore_file" doc:"ignore file in the context; default: .dockerignore"`
	Tags        providers.Attr[providers.StringList] `cf:"tags" reaches:"tag" doc:"names of the image, with registry and tag"`
	Format      providers.Attr[string]               `cf:"format" doc:"format of the manifest: \"oci\" (default), or \"docker\", which the Mesos containerizer needs"`
	Compression providers.Attr[string]               `cf:"compression" doc:"layer compression: \"gzip\" (default), or \"zstd\", which needs Docker 23 or containerd 1.5 on the hosts"`
	Push        providers.Attr[bool]                 `cf:"push" doc:"push the tags to their registries; default: true"`
	Outputs     []outputBlock                        `cf:"output,block" doc:"exports the image to a file or directory: oci (an OCI layout), oci-archive, docker-archive or directory"`
	Caches      []cacheBlock                         `cf:"cache,block" doc:"shares the build cache with other builders: registry, local, inline (in the image, read from its tags), s3, azblob or gha (GitHub Actions, ignored elsewhere)"`
	Secrets     []secretBlock                        `cf:"secret,block" reaches:"nothing" doc:"a secret that steps can read while they run; never in a layer, the history or the cache"`
	Templates   []templateBlock                      `cf:"template,block" reaches:"nothing" doc:"a file that is rendered when a container starts"`
	Envsubst    *envsubstBlock                       `cf:"envsubst,block" reaches:"nothing" doc:"render templates with GNU envsubst and the image's shell, instead of the built-in static binary"`
	User        providers.Attr[string]               `cf:"user" doc:"user or user:group of the app; steps run as root"`
	Expose      providers.Attr[providers.StringList] `cf:"expose" doc:"ports on which the app listens, such as 80 or 53/udp"`
	Volumes     providers.Attr[providers.StringList] `cf:"volumes" doc:"directories with persistent data"`
	Labels      providers.Attr[map[string]string]    `cf:"labels" doc:"labels in the image's configuration"`
	Annotations providers.Attr[map[string]string]    `cf:"annotations" doc:"annotations of the image's manifest"`
	Entrypoint  providers.Attr[Command]              `cf:"entrypoint" doc:"executable to start, as a list; default: the entrypoint of the base image"`
	Command     providers.Attr[Command]              `cf:"command" doc:"arguments of the entrypoint, or the command to run if there is no entrypoint, as a list"`
	Init        providers.Attr[bool]                 `cf:"init" doc:"run an init as process 1, which passes signals on to the app and reaps orphans; default: true if the block sets entrypoint or command, or has templates"`
	Variables   providers.Attr[Variables]            `cf:"variables" doc:"environment variables that a container needs, or that are replaced in entrypoint, command, before, wait and health: {} for a required variable, { default = \"80\" } for an optional one; split = true makes an argument of each word"`
	Waits       []waitBlock                          `cf:"wait,block" reaches:"nothing" doc:"an address that must respond before the app starts"`
	Before      []beforeBlock                        `cf:"before,block" reaches:"nothing" doc:"a command that must succeed before the app starts, such as a migration"`
	Healthcheck *healthBlock                         `cf:"health,block" reaches:"nothing" was:"healthcheck" doc:"how Docker checks the health of the app"`
	StopSignal  providers.Attr[string]               `cf:"stopsignal" doc:"signal that stops the app, such as SIGQUIT"`
	Tests       []testBlock                          `cf:"test,block" reaches:"nothing" doc:"starts the finished image in the builder; an image that fails a test isn't pushed or exported"`
	Scans       []scanBlock                          `cf:"scan,block" doc:"a scanner on this machine that gets the SBOM; if the scan fails, the image isn't pushed or exported"`
	MaxSize     providers.Attr[providers.Size]       `cf:"max_size" doc:"maximum size of all files in all layers, apart from the entrypoint; larger images aren't pushed or exported"`
	Allow       providers.Attr[providers.StringList] `cf:"allow" doc:"findings of the image check to accept: a rule, or a rule and a pattern of paths (setuid:/usr/bin/*); an image that can't start is only pushed or exported if its findings are accepted"`
	Metadata    providers.Attr[string]               `cf:"metadata" doc:"file for the build result: digest, names and outputs as JSON"`
	Epoch       providers.Attr[int64]                `cf:"source_date_epoch" doc:"timestamp of all files, in seconds since 1970; default: SOURCE_DATE_EPOCH or the last commit in the context"`
	SBOM        providers.Attr[providers.StringList] `cf:"sbom" doc:"attach an SBOM to pushed images: spdx or cyclonedx, as printed by image sbom; or a scanner image, whose SBOM becomes part of the image"`
	Sign        *signBlock                           `cf:"sign,block" doc:"sign pushed images as cosign does: with a key, or keyless as an identity"`
	Provenance  providers.Attr[string]               `cf:"provenance" doc:"attach a provenance attestation: min or max; such images aren't reproducible"`
}

type signBlock struct {
	Range    diag.Range                  `cf:",range"`
	Key      providers.Attr[secret.Text] `cf:"key" doc:"private key (PEM), as created by cosign generate-key-pair, or without a password"`
	Password providers.Attr[secret.Text] `cf:"password" doc:"password of the key"`
	// Without a key:
	Identity    providers.Attr[string]      `cf:"identity" doc:"for keyless signing: the accepted signer, an email address or a URI such as that of a CI workflow; * stands for any text"`
	Issuer      providers.Attr[string]      `cf:"issuer" doc:"for keyless signing: issuer of the identity tokens, such as https://token.actions.githubusercontent.com or https://gitlab.com"`
	Token       providers.Attr[secret.Text] `cf:"token" doc:"identity token; default: SIGSTORE_ID_TOKEN, or that of the GitHub Actions job"`
	TokenFile   providers.Attr[string]      `cf:"token_file" doc:"file with the identity token; read when an image is signed"`
	Fulcio      providers.Attr[string]      `cf:"fulcio_url" reaches:"nothing" doc:"URL of the Fulcio CA; default: https://fulcio.sigstore.dev"`
	Rekor       providers.Attr[string]      `cf:"rekor_url" reaches:"nothing" doc:"transparency log with the API of Rekor v1; default: https://rekor.sigstore.dev"`
	TrustedRoot providers.Attr[string]      `cf:"trusted_root" doc:"trusted_root.json with the certificates and keys of Fulcio and Rekor, as created by cosign trusted-root create; default: that of sigstore's public instance"`
}

type nodeBlock struct {
	Platform string                        `cf:",label"`
	Range    diag.Range                    `cf:",range"`
	Builder  providers.Attr[providers.Ref] `cf:"builder,required" doc:"a builder block"`
}

type runBlock struct {
	Range   diag.Range                        `cf:",range"`
	Command providers.Attr[Command]           `cf:"command,required" doc:"shell command line, or a list of an executable and its arguments"`
	Env     providers.Attr[map[string]string] `cf:"env" doc:"environment variables of this step only"`
	Workdir providers.Attr[string]            `cf:"workdir" doc:"working directory of this step"`
	User    providers.Attr[string]            `cf:"user" doc:"user of this step; default: root"`
	Network providers.Attr[string]            `cf:"network" doc:"network mode: none or host"`
	Caches  []cacheMount                      `cf:"cache,block" doc:"a persistent cache directory for package managers and compilers"`
	Secrets []secretMount                     `cf:"secret,block" doc:"a secret of the image, as a file or an environment variable"`
	SSH     []sshMount                        `cf:"ssh,block" doc:"the user's SSH agent"`
	Tmpfs   []tmpfsMount                      `cf:"tmpfs,block" doc:"a directory in memory"`
	Binds   []bindMount                       `cf:"bind,block" doc:"files of another source, mounted during this step"`
}

type cacheMount struct {
	Target  string                         `cf:",label"`
	Range   diag.Range                     `cf:",range"`
	ID      providers.Attr[string]         `cf:"id" doc:"caches with the same id are shared; default: the path"`
	Sharing providers.Attr[string]         `cf:"sharing" doc:"how concurrent builds use the cache: shared (default), private or locked"`
	From    providers.Attr[Origin]         `cf:"from" doc:"stage or image whose files fill a new cache"`
	Source  providers.Attr[string]         `cf:"source" doc:"directory in from"`
	Mode    providers.Attr[providers.Mode] `cf:"mode" doc:"permission bits of the new cache"`
	UID     providers.Attr[int]            `cf:"uid" doc:"owner of the new cache"`
	GID     providers.Attr[int]            `cf:"gid" doc:"group of the new cache"`
}

type secretMount struct {
	Name   string                         `cf:",label"`
	Range  diag.Range                     `cf:",range"`
	Target providers.Attr[string]         `cf:"target" doc:"path of the file; default, without env: /run/secrets/NAME"`
	Env    providers.Attr[string]         `cf:"env" doc:"environment variable that holds the secret"`
	Mode   providers.Attr[providers.Mode] `cf:"mode" doc:"permission bits of the file; default: \"0400\""`
	UID    providers.Attr[int]            `cf:"uid" doc:"owner of the file"`
	GID    providers.Attr[int]            `cf:"gid" doc:"group of the file"`
}

type sshMount struct {
	Range  diag.Range             `cf:",range"`
	ID     providers.Attr[string] `cf:"id" doc:"ID of the SSH agent; default: default"`
	Target providers.Attr[string] `cf:"target" doc:"path of the socket, set as SSH_AUTH_SOCK"`
	UID    providers.Attr[int]    `cf:"uid" doc:"owner of the socket"`
	GID    providers.Attr[int]    `cf:"gid" doc:"group of the socket"`
}

type tmpfsMount struct {
	Target string                         `cf:",label"`
	Range  diag.Range                     `cf:",range"`
	Size   providers.Attr[providers.Size] `cf:"size" doc:"maximum size"`
}

type bindMount struct {
	Target   string                 `cf:",label"`
	Range    diag.Range             `cf:",range"`
	From     providers.Attr[Origin] `cf:"from" doc:"the context (default), a stage, an image or another image block"`
	Source   providers.Attr[string] `cf:"source" doc:"path in from; default: the root of from"`
	Writable providers.Attr[bool]   `cf:"writable" doc:"the step can write; its changes are discarded"`
}

type copyBlock struct {
	Range   diag.Range                           `cf:",range"`
	From    providers.Attr[Origin]               `cf:"from" doc:"the context (default), a stage, an image with a tag or a digest, or another image block"`
	Source  providers.Attr[providers.StringList] `cf:"source" doc:"paths or patterns; for a directory, the contents are copied"`
	To      providers.Attr[string]               `cf:"to,required" doc:"destination; a directory if it ends with a slash"`
	Content providers.Attr[string]               `cf:"content" doc:"text of the file, instead of source"`
	URL     providers.Attr[string]               `cf:"url" reaches:"nothing" doc:"file to download, with sha256"`
	SHA256  providers.Attr[string]               `cf:"sha256" doc:"expected SHA-256 checksum of the download"`
	Git     providers.Attr[string]               `cf:"git" doc:"Git repository with the files; needs commit"`
	Commit  providers.Attr[string]               `cf:"commit" doc:"full hash of the commit"`
	Secret  providers.Attr[string]               `cf:"secret" doc:"secret of the image with the token for a private repository over HTTPS; over SSH, the user's agent is used"`
	Mode    providers.Attr[providers.Mode]       `cf:"mode" doc:"permission bits; default: those of the source, but files from the context keep only the executable bit"`
	Owner   providers.Attr[string]               `cf:"owner" doc:"user or user:group; default: root"`
	Exclude providers.Attr[providers.StringList] `cf:"exclude" doc:"patterns of files to leave out"`
	Link    providers.Attr[bool]                 `cf:"link" doc:"create a layer that doesn't depend on lower layers, unless that would change the owner or mode of a directory in a lower layer"`
	Unpack  providers.Attr[bool]                 `cf:"unpack" doc:"extract the archive"`
}

type accountBlock struct {
	Name   string                               `cf:",label"`
	Range  diag.Range                           `cf:",range"`
	UID    providers.Attr[int]                  `cf:"uid" doc:"UID of the user; default: create only a group"`
	GID    providers.Attr[int]                  `cf:"gid" doc:"GID of the group, which is created if missing; default: the UID"`
	Home   providers.Attr[string]               `cf:"home" doc:"home directory, created and owned by the user; default: none"`
	Shell  providers.Attr[string]               `cf:"shell" doc:"login shell; default: /sbin/nologin"`
	Groups providers.Attr[providers.StringList] `cf:"groups" doc:"additional groups of the user"`
}

type directoryBlock struct {
	Path  string                         `cf:",label"`
	Range diag.Range                     `cf:",range"`
	Owner providers.Attr[string]         `cf:"owner" doc:"user or user:group; default: root"`
	Mode  providers.Attr[providers.Mode] `cf:"mode" doc:"permission bits; default: \"0755\""`
}

type dockerfileBlock struct {
	Range    diag.Range                `cf:",range"`
	Path     providers.Attr[string]    `cf:"path" doc:"path of the Dockerfile, relative to the context; default: Dockerfile"`
	Target   providers.Attr[string]    `cf:"target" doc:"stage to build; default: the last one"`
	Args     providers.Attr[Arguments] `cf:"args" doc:"values of the ARG instructions; null keeps the default"`
	Contexts providers.Attr[Contexts]  `cf:"contexts" doc:"named contexts for FROM and --from: a directory, docker-image://NAME, or another image block"`
	Frontend providers.Attr[string]    `cf:"frontend" doc:"frontend image, such as docker/dockerfile:1.9; default: the builder's own"`
}

type outputBlock struct {
	Kind  string                 `cf:",label"`
	Range diag.Range             `cf:",range"`
	Path  providers.Attr[string] `cf:"path,required" doc:"file or directory; relative to the configuration"`
	Name  providers.Attr[string] `cf:"name" doc:"image name in the output; default: the first tag"`
}

type cacheBlock struct {
	Kind    string                            `cf:",label"`
	Range   diag.Range                        `cf:",range"`
	Ref     providers.Attr[string]            `cf:"ref" doc:"for registry: the image reference of the cache"`
	Path    providers.Attr[string]            `cf:"path" doc:"for local: the cache directory"`
	Write   providers.Attr[bool]              `cf:"write" doc:"also export the cache of this build; default: true"`
	Mode    providers.Attr[string]            `cf:"mode" doc:"min (default) caches the steps of the final image, max the steps of all stages"`
	Options providers.Attr[map[string]string] `cf:"options" doc:"for s3, azblob and gha: their BuildKit options, such as bucket, region and name; default: the usual environment variables (AWS_REGION, AWS_ACCESS_KEY_ID, …)"`
	Key     providers.Attr[secret.Text]       `cf:"key" doc:"for s3 and azblob: the secret access key; for gha: the token"`
}

type secretBlock struct {
	Name    string                      `cf:",label"`
	Range   diag.Range                  `cf:",range"`
	Value   providers.Attr[secret.Text] `cf:"value" doc:"the secret itself"`
	File    providers.Attr[string]      `cf:"file" doc:"file that holds the secret"`
	Env     providers.Attr[string]      `cf:"env" doc:"environment variable of clusterform with the secret"`
	Version providers.Attr[string]      `cf:"version" doc:"any text; change it to rerun the steps that use the secret, because a new secret value doesn't invalidate the cache"`
}

type templateBlock struct {
	Name      string                               `cf:",label"`
	Range     diag.Range                           `cf:",range"`
	Source    providers.Attr[string]               `cf:"source" doc:"template with $NAME or ${NAME}; relative to the configuration"`
	Content   providers.Attr[string]               `cf:"content" doc:"text of the template, instead of source"`
	Path      providers.Attr[string]               `cf:"path" doc:"instead of source: a file of the image, or a pattern such as /srv/assets/*.js"`
	Syntax    providers.Attr[string]               `cf:"syntax" doc:"\"go\" adds the conditions and lists of Go templates, with the variables in .Env"`
	To        providers.Attr[string]               `cf:"to" doc:"path of the rendered file in the container; required without path, whose files are replaced by default"`
	Variables providers.Attr[Variables]            `cf:"variables" doc:"variables to replace: {} for a required variable, { default = \"80\" } for an optional variable; all other text is unchanged. Each variable can have its own quoting, and file = true to read NAME_FILE despite a default"`
	Quoting   providers.Attr[Quoting]              `cf:"quoting" doc:"syntax in which values are written, so that any value is safe: json, yaml, shell, xml, toml, properties, env, env-expand, javascript, url or none; default: that of the file's extension"`
	Keep      providers.Attr[providers.StringList] `cf:"keep" doc:"names whose ${NAME}, or whose unknown forms such as ${NAME:80}, are meant for the app"`
	Mode      providers.Attr[providers.Mode]       `cf:"mode" doc:"permission bits of the rendered file; default: \"0644\" in containers that start as root, else \"0600\""`
	Owner     providers.Attr[string]               `cf:"owner" doc:"user or user:group that owns the rendered file, in containers that start as root; default: the container's user"`
}

type envsubstBlock struct {
	Range diag.Range             `cf:",range"`
	From  providers.Attr[Origin] `cf:"from" doc:"stage or image from which envsubst and its libraries are copied; default: the image's own"`
}

type healthBlock struct {
	Range       diag.Range                         `cf:",range"`
	Command     providers.Attr[Command]            `cf:"command" doc:"shell command line, or a list of an executable and its arguments"`
	URL         providers.Attr[string]             `cf:"url" reaches:"nothing" doc:"instead of command: a URL on localhost that must respond with a status from 200 to 399"`
	Port        providers.Attr[string]             `cf:"port" doc:"instead of command: a TCP port that must accept a connection"`
	Disable     providers.Attr[bool]               `cf:"disable" doc:"disable the health check of the base image"`
	Interval    providers.Attr[providers.Duration] `cf:"interval" doc:"time between checks; default: 30s"`
	Timeout     providers.Attr[providers.Duration] `cf:"timeout" doc:"timeout of each check; default: 30s"`
	StartPeriod providers.Attr[providers.Duration] `cf:"start_period" doc:"time for the app to start, during which failures are ignored"`
	Retries     providers.Attr[int]                `cf:"retries" doc:"consecutive failures until the app is unhealthy; default: 3"`
}

type builderBlock struct {
	Address     providers.Attr[string]          `cf:"address" reaches:"builder" doc:"tcp://HOST:PORT, unix:///PATH, docker-container://NAME, buildx://NAME for a builder of docker buildx, or docker:// for the one in dockerd; default: detected"`
	CA          providers.Attr[string]          `cf:"ca" reaches:"builder" doc:"for tcp: CA certificate that verifies the builder (PEM)"`
	Certificate providers.Attr[string]          `cf:"certificate" reaches:"builder" doc:"for tcp: client certificate (PEM)"`
	Key         providers.Attr[secret.Text]     `cf:"key" reaches:"builder" doc:"for tcp: client private key (PEM)"`
	ServerName  providers.Attr[string]          `cf:"server_name" reaches:"builder" doc:"for tcp: the name in the builder's certificate, if different from the address"`
	Host        providers.Attr[providers.Hosts] `cf:"host" doc:"declared host on which the builder runs, reached over SSH"`
	Socket      providers.Attr[string]          `cf:"socket" doc:"the builder's socket on that host; default: /run/buildkit/buildkitd.sock"`
	Config      providers.Attr[string]          `cf:"config" doc:"buildkitd.toml for a builder that clusterform starts"`
	Registries  []registryBlock                 `cf:"registry,block" doc:"connection settings and credentials of a registry"`
}

type registryBlock struct {
	Host     string                      `cf:",label"`
	Range    diag.Range                  `cf:",range"`
	Username providers.Attr[string]      `cf:"username" doc:"user to log in as; default: the credentials from docker login"`
	Password providers.Attr[secret.Text] `cf:"password" doc:"password or token"`
	Insecure providers.Attr[bool]        `cf:"insecure" doc:"don't verify the registry's certificate"`
	Plain    providers.Attr[bool]        `cf:"plain_http" doc:"use HTTP; always true for registries on this machine"`
	CA       providers.Attr[string]      `cf:"ca" doc:"CA certificate that verifies the registry (PEM)"`
}
