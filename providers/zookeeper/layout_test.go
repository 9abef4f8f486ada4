package zookeeper

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/source"
)

// block is a zookeeper block on one host, from a source when there is one.
func block(src *source.Source, change func(*Block)) (*providers.Instance, *Block) {
	in := &providers.Instance{Addr: "zookeeper.main", Label: "main", World: &providers.World{
		Hosts:   map[string]*providers.Host{"m1": {Name: "m1", Address: "10.0.0.11"}},
		Handles: map[string]any{"package_source.s": src},
	}}
	b := &Block{Hosts: providers.Attr[providers.Hosts]{V: providers.Hosts{"m1"}, Set: true}}
	if src != nil {
		b.Source = providers.Attr[providers.Ref]{V: providers.Ref{ID: "package_source.s"}, Set: true, At: diag.Range{File: "x", Start: diag.Pos{Line: 7}}}
	}
	if change != nil {
		change(b)
	}
	return in, b
}

func str(s string) providers.Attr[string] {
	return providers.Attr[string]{V: s, Set: true, At: diag.Range{File: "x", Start: diag.Pos{Line: 7}}}
}

// made tells what a block makes of packages, files and directories, without drop-ins.
func made(x providers.Expansion) []string {
	var out []string
	for _, r := range x.Resources {
		switch s := r.Spec.(type) {
		case linux.Package:
			out = append(out, "package "+s.Name)
		case linux.Directory:
			out = append(out, fmt.Sprintf("directory %s of %s", s.Path, s.Owner))
		case linux.File:
			if !daemon.IsDropIn(s.Path) {
				out = append(out, "file "+s.Path)
			}
		case myID:
			out = append(out, "myid "+s.path())
		}
	}
	return out
}

var clusterD = &source.Source{Kind: source.APT, Family: source.ClusterD}

func TestLayouts(t *testing.T) {
	for _, c := range []struct {
		name   string
		src    *source.Source
		change func(*Block)
		want   string
		heap   string // a line of the file with the heap
	}{
		{"Debian", nil, nil,
			"package zookeeper, directory /var/lib/zookeeper of zookeeper, myid /etc/zookeeper/conf/myid, file /etc/zookeeper/conf/zoo.cfg, file /etc/systemd/system/zookeeper.service", "-Xmx512m"},
		{"Debian with TLS", nil, func(b *Block) {
			b.Config = providers.Attr[providers.StringMap]{V: providers.StringMap{Values: map[string]string{"sslQuorum": "true"}}, Set: true}
		}, "package zookeeper, directory /var/lib/zookeeper of zookeeper, myid /etc/zookeeper/conf/myid, file /etc/zookeeper/conf/zoo.cfg, file /etc/systemd/system/zookeeper.service", "/usr/share/java/netty-codec.jar"},
		{"Debian with its script", nil, func(b *Block) { b.Package = str("zookeeperd") },
			"package zookeeperd, directory /var/lib/zookeeper of zookeeper, myid /etc/zookeeper/conf/myid, file /etc/zookeeper/conf/zoo.cfg, file /etc/default/zookeeper", `JAVA_OPTS="$JAVA_OPTS -Xmx512m"`},
		{"a repository of yum", &source.Source{Kind: source.YUM}, nil,
			"package mesosphere-zookeeper, myid /var/lib/zookeeper/myid, file /etc/zookeeper/conf/zoo.cfg, file /etc/zookeeper/conf/java.env", `export JVMFLAGS="-Xmx512m $JVMFLAGS"`},
		{"an rpm that tells its name", &source.Source{Kind: source.RPM, FilePackage: "mesosphere-zookeeper"}, func(b *Block) { b.User, b.DataDir = str("zk"), str("/data") },
			"package mesosphere-zookeeper, directory /data of zk, myid /data/myid, file /etc/zookeeper/conf/zoo.cfg, file /etc/zookeeper/conf/java.env", `export JVMFLAGS="-Xmx512m $JVMFLAGS"`},
		{"ClusterD's package", clusterD, func(b *Block) { b.Service = str("package") },
			"package zookeeper, directory /var/lib/zookeeper of root, myid /etc/zookeeper/conf/myid, " +
				"file /etc/zookeeper/conf/zoo.cfg, file /etc/zookeeper/conf/java.env", "-Xmx512m"},
		{"another rpm", &source.Source{Kind: source.RPM, FilePackage: "zookeeper-server"}, nil,
			"package zookeeper-server, directory /var/lib/zookeeper of zookeeper, myid /var/lib/zookeeper/myid, file /etc/zookeeper/conf/zoo.cfg, file /etc/zookeeper/conf/java.env", `export JVMFLAGS="-Xmx512m $JVMFLAGS"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			in, b := block(c.src, c.change)
			x, ds := expand(in, b)
			if len(ds) > 0 {
				t.Fatal(ds)
			}
			got := made(x)
			if s := strings.Join(got, ", "); s != c.want {
				t.Errorf("it makes\n%s\nwant\n%s", s, c.want)
			}
			i := slices.IndexFunc(x.Resources, func(r *plan.Resource) bool {
				f, ok := r.Spec.(linux.File)
				return ok && "file "+f.Path == got[len(got)-1]
			})
			if text := string(x.Resources[i].Spec.(linux.File).Content); !strings.Contains(text, c.heap) {
				t.Errorf("%q is not in\n%s", c.heap, text)
			}
		})
	}
}

func TestLayoutRefusals(t *testing.T) {
	yum := &source.Source{Kind: source.YUM}
	wrong := &source.Source{Kind: source.Deb, FilePackage: "mesos"}
	for _, c := range []struct {
		name   string
		src    *source.Source
		change func(*Block)
		want   string
	}{
		{"a unit for a package without environment", yum, func(b *Block) { b.Service = str("unit") }, "Unknown kind of service"},
		{"a directory that nobody would own", yum, func(b *Block) { b.DataDir = str("/data") }, "No owner for the data"},
		{"one that the package made", yum, func(b *Block) { b.DataDir = str("/var/lib/zookeeper") }, ""},
		{"a password that only an unknown user may read", yum, func(b *Block) {
			b.Config = providers.Attr[providers.StringMap]{V: providers.StringMap{Values: map[string]string{"ssl.keyStore.password": "changeit"}}, Set: true, At: str("").At}
		}, "User of the server is unknown"},
		{"ClusterD's package, unawares", clusterD, nil, "ClusterD's package of ZooKeeper"},
		{"a package of something else", wrong, nil, "Not a package of ZooKeeper"},
		{"an archive below the prefix of Mesos", &source.Source{Kind: source.Archive, Prefix: source.DefaultPrefix, Strip: 1},
			nil, "Invalid settings for ZooKeeper's archive"},
		{"one that is said to be right", wrong, func(b *Block) { b.Package = str("mesos") }, ""},
	} {
		in, b := block(c.src, c.change)
		_, ds := expand(in, b)
		var got []string
		for _, d := range ds {
			got = append(got, d.Summary)
			if d.Subject == nil || d.Subject.Start.Line != 7 {
				t.Errorf("%s: told at %v", c.name, d.Subject)
			}
		}
		if s := strings.Join(got, ", "); s != c.want {
			t.Errorf("%s: %q, want %q", c.name, s, c.want)
		}
	}
}

// Every row has a source and what it takes to set the heap; the last fits all.
func TestLayoutRows(t *testing.T) {
	for i, l := range layouts {
		if l.from == "" || l.heapName == "" || l.heap == "" || strings.Count(l.heapText, "%s") != 1 || l.noService && !l.environment {
			t.Errorf("row %d is not complete: %+v", i, l)
		}
		if (l.pkg == "") != (i == len(layouts)-1) {
			t.Errorf("row %d is for package %q", i, l.pkg)
		}
	}
}

func TestUnitRunsAsTheOwnerOfTheData(t *testing.T) {
	e := ensembleOf(1)
	e.pkg, e.unit, e.user = "zookeeper", true, "zk"
	if _, unit := e.heapFile(); !strings.Contains(string(unit.Content), "\nUser=zk\nGroup=zk\n") {
		t.Errorf("the unit is:\n%s", unit.Content)
	}
}
