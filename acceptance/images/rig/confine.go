package rig

// Confine makes the container start as a strict platform would: with a read-only root, as this user
// id in group 0, and with a tmpfs at each of the directories. Call it before Start.
func (c *Container) Confine(uid int, writable ...string) error {
	config, err := readSettings(c.settingsFile())
	if err != nil {
		return err
	}
	process, root := config.part("process"), config.part("root")
	process["user"] = map[string]any{"uid": uid, "gid": 0}
	process["capabilities"] = map[string]any{}
	root["readonly"] = true
	mounts, _ := config["mounts"].([]any)
	for _, dir := range writable {
		mounts = append(mounts, map[string]any{"destination": dir, "type": "tmpfs", "source": "tmpfs"})
	}
	config["mounts"] = mounts
	return config.write(c.settingsFile())
}
