package apps

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/steps/backupfile/census"
	"github.com/clusterform/clusterform/steps/backupfile/inspect"
)

// This file reads the labels of apps from a copy of ZooKeeper, for the backups that don't list them.

// From 1.4, Marathon has each app in state/apps/BUCKET/ID, and empties that node when the app is removed. The versions
// are below it. Earlier releases have state/app:ID. Source: ZkId in ZkPersistenceStore.scala.
var (
	appNode     = lazy.Compile(`^/state/app(:.*|s/[^/]+(/[^/]+)?)$`)
	currentNode = lazy.Compile(`/state/apps/[0-9a-f]/[^/]+$`)
)

// storedCensus returns the names and routes of the apps of the Marathon with a path in ZooKeeper.
func storedCensus(zooKeeper io.Reader, root string) (list []census.Workload, err error) {
	nodes, err := inspect.ZNodes(zooKeeper, func(path string) bool {
		rest, below := strings.CutPrefix(path, root)
		return below && appNode.MatchString(rest)
	})
	if err != nil {
		return nil, err
	}
	for _, path := range slices.Sorted(maps.Keys(nodes)) {
		a, known := readStoredApp(path, nodes[path])
		if !known {
			return nil, fmt.Errorf("%s has an unknown format", path)
		}
		list = append(list, census.Workload{Name: a.ID, Kind: census.App, Ports: a.access(),
			Traefik: accessByTraefik(a.Labels)})
	}
	return list, nil
}

type storedApp struct {
	ID string
	labelledPorts
}

func readStoredApp(path string, data []byte) (_ storedApp, known bool) {
	if currentNode.MatchString(path) {
		return readServiceDefinition(data)
	}
	var versions []storedApp // the stand-in for Marathon stores them in the form of the API
	if json.Unmarshal(data, &versions) != nil || len(versions) == 0 {
		return storedApp{}, false
	}
	return versions[len(versions)-1], true
}

// These are numbers of fields in marathon.proto.
const (
	idField, containerField, labelsField, portsField = 1, 19, 20, 27 // of ServiceDefinition
	dockerField, mappingsField                       = 3, 6          // of ExtendedContainerInfo
	dockerMappingsField                              = 3             // of DockerInfo, before 1.5
	keyField, valueField                             = 1, 2          // of a label
)

func readServiceDefinition(data []byte) (a storedApp, known bool) {
	app := parseMessage(data)
	a.ID = string(app.last(idField))
	a.Labels = map[string]string{}
	for _, encoded := range app[labelsField] {
		label := parseMessage(encoded)
		a.Labels[string(label.last(keyField))] = string(label.last(valueField))
	}
	container := parseMessage(app.last(containerField))
	docker := parseMessage(container.last(dockerField))
	a.PortDefinitions = make([]struct{}, len(app[portsField]))
	a.Container.PortMappings = make([]struct{}, len(container[mappingsField])+len(docker[dockerMappingsField]))
	return a, strings.HasPrefix(a.ID, "/")
}

// message has the texts and the inner messages of a protocol buffer, by the numbers of their fields.
type message map[protowire.Number][][]byte

// parseMessage returns nil for anything else.
func parseMessage(data []byte) message {
	m := message{}
	for len(data) > 0 {
		number, kind, size := protowire.ConsumeField(data)
		if size < 0 {
			return nil
		}
		if kind == protowire.BytesType {
			value, _ := protowire.ConsumeBytes(data[protowire.SizeTag(number):size])
			m[number] = append(m[number], value)
		}
		data = data[size:]
	}
	return m
}

func (m message) last(number protowire.Number) []byte {
	if values := m[number]; len(values) > 0 {
		return values[len(values)-1]
	}
	return nil
}
