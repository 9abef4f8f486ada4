// Command classic-swarm is a test double of "swarm manage" of Docker's classic Swarm 1.2.8. It checks
// its options and serves "docker info", with TLS if told to. It doesn't talk to Mesos or to engines.
package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"flag"
	"log"
	"net/http"
	"os"
	"slices"
	"strings"
)

func main() {
	if len(os.Args) < 2 || os.Args[1] != "manage" {
		log.Fatal("unknown command")
	}
	f := flag.NewFlagSet("manage", flag.ExitOnError)
	host, driver := f.String("host", "tcp://127.0.0.1:2375", ""), f.String("cluster-driver", "swarm", "")
	verify, ca := f.Bool("tlsverify", false, ""), f.String("tlscacert", "", "")
	cert, key := f.String("tlscert", "", ""), f.String("tlskey", "", "")
	status := [][2]string{{"Offers", "0"}, {"Masters", os.Getenv("SWARM_DISCOVERY")}}
	f.Func("cluster-opt", "", func(option string) error {
		name, value, _ := strings.Cut(option, "=")
		if !slices.Contains([]string{"mesos.address", "mesos.port", "mesos.user", "mesos.tasktimeout"}, name) {
			return flag.ErrHelp
		}
		status = append(status, [2]string{name, value})
		return nil
	})
	_ = f.Parse(os.Args[2:]) // it exits on an error
	if *driver != "mesos-experimental" || status[1][1] == "" {
		log.Fatal("it needs the driver for Mesos, and the masters")
	}
	s := &http.Server{Addr: strings.TrimPrefix(*host, "tcp://")}
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(map[string]any{"ServerVersion": "swarm/1.2.8", "DriverStatus": status})
	})
	if !*verify {
		log.Fatal(s.ListenAndServe())
	}
	s.TLSConfig = &tls.Config{ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: x509.NewCertPool()}
	if text, err := os.ReadFile(*ca); !s.TLSConfig.ClientCAs.AppendCertsFromPEM(text) {
		log.Fatalf("no authority in %s: %v", *ca, err)
	}
	log.Fatal(s.ListenAndServeTLS(*cert, *key))
}
