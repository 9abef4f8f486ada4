package minimal

// mavenGroups has the groups of widespread libraries whose jars contain no pom.properties, and whose
// manifests name another group or none. Advisories are published for a group and an artifact.
var mavenGroups = []struct {
	group     string
	artifacts []string // patterns
}{
	{"org.springframework.boot", []string{"spring-boot", "spring-boot-*"}},
	{"org.springframework.security", []string{"spring-security-*"}},
	{"org.springframework", []string{"spring-aop", "spring-aspects", "spring-beans", "spring-context",
		"spring-context-support", "spring-core", "spring-expression", "spring-jcl", "spring-jdbc", "spring-jms",
		"spring-messaging", "spring-orm", "spring-oxm", "spring-r2dbc", "spring-test", "spring-tx", "spring-web",
		"spring-webflux", "spring-webmvc", "spring-websocket"}},
	{"org.apache.tomcat.embed", []string{"tomcat-embed-*"}},
	{"org.apache.tomcat", []string{"tomcat-*"}},
	{"org.apache.kafka", []string{"kafka-clients", "kafka-streams"}},
	{"org.apache.lucene", []string{"lucene-*"}},
	{"org.bouncycastle", []string{"bcprov-*", "bcpkix-*", "bcutil-*", "bcpg-*"}},
	{"org.checkerframework", []string{"checker-qual"}},
	{"org.jetbrains.kotlin", []string{"kotlin-stdlib*", "kotlin-reflect"}},
	{"org.postgresql", []string{"postgresql"}},
	{"com.h2database", []string{"h2"}},
	{"com.mysql", []string{"mysql-connector-j"}},
	{"io.grpc", []string{"grpc-api", "grpc-core", "grpc-netty*", "grpc-protobuf*", "grpc-stub"}},
	{"io.micrometer", []string{"micrometer-*"}},
	{"io.projectreactor", []string{"reactor-core"}},
	{"io.projectreactor.netty", []string{"reactor-netty*"}},
}

// knownGroup returns the group of an artifact in mavenGroups, or "".
func knownGroup(artifact string) string {
	for _, g := range mavenGroups {
		if fits(artifact, g.artifacts) {
			return g.group
		}
	}
	return ""
}
