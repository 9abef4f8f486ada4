package rig

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
)

// Confine makes the container start as a strict platform would: with a read-only root, as this user
// id in group 0, and with a tmpfs at each of the directories. Call it before Start.
func (c *Container) Confine(uid int, writable ...string) error {
	file := filepath.Join(c.Bundle, "config.json")
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var config map[string]any
	if err := json.Unmarshal(data, &config); err != nil {
		return err
	}
	process, _ := config["process"].(map[string]any)
	root, _ := config["root"].(map[string]any)
	if process == nil || root == nil {
		return errors.New("the runtime's settings have no process or no root")
	}
	process["user"] = map[string]any{"uid": uid, "gid": 0}
	process["capabilities"] = map[string]any{}
	root["readonly"] = true
	mounts, _ := config["mounts"].([]any)
	for _, dir := range writable {
		mounts = append(mounts, map[string]any{"destination": dir, "type": "tmpfs", "source": "tmpfs"})
	}
	config["mounts"] = mounts
	if data, err = json.Marshal(config); err != nil {
		return err
	}
	return os.WriteFile(file, data, 0o600)
}
