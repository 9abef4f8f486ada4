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
	"net/url"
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
// runs credential plugins, renews their tokens, and repeats what a busy server turns away. It opens no connection:
// package api does.
type login struct {
	server  string
	base    *url.URL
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
	if l.base, err = url.Parse(l.server); err == nil {
		err = rest.LoadTLSFiles(c)
	}
	if err == nil {
		l.config, err = c.TransportConfig()
	}
	if err == nil {
		l.headers, err = transport.HTTPWrappersForConfig(l.config, relay{})
	}
	return l, err
}

// carrier takes a signed request to the server. An error means that it wasn't sent.
type carrier func(steps.Ask) (steps.HTTPFact, error)

// relay is the transport of client-go. Each request has its own round trip in its context.
type relay struct{}

type roundTrip = func(*http.Request) (*http.Response, error)

func (relay) RoundTrip(r *http.Request) (*http.Response, error) {
	return r.Context().Value(relay{}).(roundTrip)(r)
}

// exchange sends a request as client-go does: again after the time in Retry-After, up to ten times. After a 401,
// client-go renews the credentials for later requests, so that one is repeated too.
func (l *login) exchange(ctx context.Context, q steps.Ask, carry carrier) (steps.HTTPFact, error) {
	if l == nil {
		return steps.HTTPFact{}, errAbsent
	}
	f, err := l.attempt(ctx, q, carry)
	if f.Status == http.StatusUnauthorized && err == nil {
		return l.attempt(ctx, q, carry)
	}
	return f, err
}

func (l *login) attempt(ctx context.Context, q steps.Ask, carry carrier) (f steps.HTTPFact, unsent error) {
	tried := false
	var trip roundTrip = func(r *http.Request) (*http.Response, error) {
		tried = true
		var signed steps.Ask
		if signed, unsent = l.sign(q, r.Header); unsent == nil {
			f, unsent = carry(signed)
		}
		return &http.Response{StatusCode: cmp.Or(f.Status, http.StatusBadGateway), Header: f.Header, Body: http.NoBody,
			Request: r}, nil
	}
	client := &http.Client{Transport: l.headers,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	_, err := rest.NewRequestWithClient(l.base, "", rest.ClientContentConfig{}, client).
		Verb(cmp.Or(q.Method, http.MethodGet)).DoRaw(context.WithValue(ctx, relay{}, trip))
	if !tried { // otherwise the answer says more
		return f, err
	}
	return f, unsent
}

// sign addresses a request to the server, with the headers that client-go has made.
func (l *login) sign(q steps.Ask, made http.Header) (_ steps.Ask, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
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
	for name, values := range made {
		switch {
		case name == "Accept":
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
