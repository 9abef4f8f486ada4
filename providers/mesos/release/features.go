package release

// The tables cover the versions from Oldest up to Newer, which they don't include. The last of them
// is the development head.
const Oldest, Newer Feature = "0.24.0", "1.13.0"

// These are the features that clusterform depends on, besides the tables of flags, isolators and
// access rules.
const (
	MaintenanceWindows Feature = "0.25.0" // docs/maintenance.md
	LinuxLauncher      Feature = "0.25.0" // the default of agents that run as root
	PlainSecrets       Feature = "0.26.0" // secrets in files are no longer base64: docs/upgrades.md
	Quotas             Feature = "0.27.0" // docs/quota.md
	SeveralDisks       Feature = "0.27.0" // docs/multiple-disk.md
	WrapperEnds        Feature = "0.28.2" // the packages' start wrapper execs daemons without logger
	TLSPrefix          Feature = "1.0.0"  // LIBPROCESS_SSL_… beside SSL_…: docs/ssl.md
	HTTPSchedulers     Feature = "1.0.0"  // the API is stable: docs/scheduler-http-api.md
	HTTPRealms         Feature = "1.0.0"  // separate switches for reading and writing: docs/authentication.md
	AgentRules         Feature = "1.0.0"  // agents have access rules: docs/authorization.md
	RunningWeights     Feature = "1.0.0"  // docs/weights.md
	ShownReservations  Feature = "1.0.0"  // GET /slaves tells what is reserved: docs/reservation.md
	RegistryPasswords  Feature = "1.0.0"  // the flag docker_config
	StrictIsolators    Feature = "1.0.0"  // agents exit on duplicate isolators: src/slave/containerizer
	ExecutorLibraries  Feature = "1.0.0"  // executors get only the variables in the agent's flag for them
	QuotaRules         Feature = "1.0.0"  // update_quotas: docs/authorization.md
	SeveralRoles       Feature = "1.3.0"  // of one framework: docs/roles.md
	NestedRoles        Feature = "1.4.0"  // docs/roles.md; with them, reservations can be refined
	GoneAgents         Feature = "1.5.0"  // MARK_AGENT_GONE: docs/operator-http-api.md
	JWTKeys            Feature = "1.5.0"  // the flag jwt_secret_key, until then executor_secret_key
	ExclusiveIsolators Feature = "1.5.0"  // agents exit with two of a kind
	ReservingAgents    Feature = "1.6.0"  // static reservations need reserve_resources: src/master/master.cpp
	ResizedVolumes     Feature = "1.6.0"  // docs/persistent-volume.md
	SafeWindows        Feature = "1.7.0"  // the end of a window can no longer abort the leading master: MESOS-7966
	OddNumbersCrash    Feature = "1.8.0"  // attributes that aren't finite or positive numbers crash agents
	OddNumbersPass     Feature = "1.12.0" // they no longer do
	DockerManifests    Feature = "1.7.3"  // the Mesos containerizer reads schema 2 of Docker's manifests: MESOS-9675
	Draining           Feature = "1.9.0"  // DRAIN_AGENT: docs/maintenance.md
	QuotaLimits        Feature = "1.9.0"  // UPDATE_QUOTA: docs/quota.md
	SidesOfTLS         Feature = "1.10.0" // servers and clients are verified apart: docs/ssl.md
	DefaultRoleQuota   Feature = "1.10.0" // docs/quota.md
	ControlGroups2     Feature = "1.12.0" // docs/cgroups2-support.md
)
