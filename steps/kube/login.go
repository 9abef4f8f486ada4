package kube

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	kubeconfig "k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/client-go/transport"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/steps"
)

// login turns a kubeconfig into the server, TLS settings and headers of requests. client-go reads the file,
// runs credential plugins and renews their tokens. It sends nothing: package api does.
type login struct {
	server  string
	config  *transport.Config
	headers http.RoundTripper
	secrets *secret.Set

	identity atomic.Pointer[plan.Identity] // nil until it is known

	mu    sync.Mutex
	known map[string]secret.Text // one value for each text, because connections are kept by their TLS settings
}

func loadKubeconfig(path string) (*kubeconfig.Config, error) {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath, rules.MigrationRules, rules.WarnIfAllMissing = path, nil, false
	return rules.Load()
}

// logIn takes the result of reading a kubeconfig.
func (l *lane) logIn(file *kubeconfig.Config, err error) error {
	if err != nil {
		return fmt.Errorf("its kubeconfig can't be read: %w", err)
	}
	in, err := newLogin(file, cmp.Or(l.access.Context, file.CurrentContext), l.secrets)
	if err == nil {
		l.login.Store(in)
	}
	return err
}

func newLogin(file *kubeconfig.Config, context string, secrets *secret.Set) (*login, error) {
	if len(file.Contexts) == 0 {
		return nil, errors.New("no kubeconfig with a context was found. Set kubeconfig, or the variable KUBECONFIG")
	}
	if file.Contexts[context] == nil {
		names := slices.Sorted(maps.Keys(file.Contexts))
		return nil, fmt.Errorf("the kubeconfig has no context %q. It has: %s", context, diag.Listed(names, 8))
	}
	chosen := clientcmd.NewNonInteractiveClientConfig(*file, context, &clientcmd.ConfigOverrides{}, nil)
	c, err := chosen.ClientConfig()
	switch {
	case err != nil:
		return nil, fmt.Errorf("its kubeconfig is invalid: %w", err)
	case c.Insecure:
		return nil, errors.New("insecure-skip-tls-verify isn't supported. Set certificate-authority in the kubeconfig")
	case c.Proxy != nil:
		return nil, errors.New("proxy-url isn't supported. Remove it from the kubeconfig, and set via")
	case c.AuthProvider != nil:
		return nil, errors.New("auth-provider isn't supported. Use a credential plugin (exec) in the kubeconfig")
	case !strings.HasPrefix(c.Host, "https://"):
		return nil, errors.New("the server in the kubeconfig must start with https://")
	}
	l := &login{server: strings.TrimSuffix(c.Host, "/"), secrets: secrets, known: map[string]secret.Text{}}
	if err = rest.LoadTLSFiles(c); err == nil {
		l.config, err = c.TransportConfig()
	}
	if err == nil {
		l.headers, err = transport.HTTPWrappersForConfig(l.config, echo{})
	}
	return l, err
}

// echo answers a request with its own headers.
type echo struct{}

func (echo) RoundTrip(r *http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Header: r.Header, Body: http.NoBody}, nil
}

// sign addresses a request to the server, with credentials that are valid now.
func (l *login) sign(ctx context.Context, q steps.Ask) (steps.Ask, error) {
	if l == nil {
		return q, errAbsent
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, l.server, nil)
	if err != nil {
		return q, err
	}
	signed, err := l.headers.RoundTrip(r)
	if err != nil {
		return q, err
	}
	t := l.config.TLS
	if t.GetCertHolder != nil && len(t.CertData) == 0 {
		if t.CertData, t.KeyData, err = pluginCertificate(t.GetCertHolder); err != nil {
			return q, err
		}
	}
	q.API = steps.API{Servers: []steps.Server{{URL: l.server}}, TLS: steps.TLS{CA: string(t.CAData),
		Certificate: string(t.CertData), Key: l.secret(string(t.KeyData)), ServerName: t.ServerName}}
	headers := map[string]string{"User-Agent": Manager}
	maps.Copy(headers, q.Headers)
	for name, values := range signed.Header {
		switch {
		case name == "Authorization":
			_, token, _ := strings.Cut(values[0], " ")
			l.secret(token)
			q.API.Authorization = l.secret(values[0])
		case len(values) > 1:
			return q, fmt.Errorf("the kubeconfig has several values for %s, and only one is supported", name)
		default:
			headers[name] = values[0]
		}
	}
	q.Headers, q.Timeout = headers, cmp.Or(q.Timeout, requestTimeout)
	return q, nil
}

// secret also hides a text in everything that the run shows.
func (l *login) secret(text string) secret.Text {
	if text != "" && !l.known[text].IsSet() {
		l.known[text] = secret.New(text)
		l.secrets.Add(l.known[text])
	}
	return l.known[text]
}

// pluginCertificate returns the client certificate of a credential plugin as PEM, if it has one.
func pluginCertificate(plugin *transport.GetCertHolder) (chain, key []byte, _ error) {
	c, err := plugin.GetCert()
	if err != nil || c == nil {
		return nil, nil, err
	}
	for _, der := range c.Certificate {
		chain = append(chain, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}
	der, err := x509.MarshalPKCS8PrivateKey(c.PrivateKey)
	return chain, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), err
}
