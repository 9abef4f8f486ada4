-- A database for grype (schema 6) with one invented advisory: Debian 12's source package greeter, before 1.1.
-- grype adds the other tables when it imports the file.
CREATE TABLE db_metadata (build_timestamp datetime NOT NULL, model integer NOT NULL, revision integer NOT NULL, addition integer NOT NULL);
INSERT INTO db_metadata VALUES (datetime('now'), 6, 1, 4);

CREATE TABLE providers (id text PRIMARY KEY, date_captured datetime);
INSERT INTO providers VALUES ('debian', datetime('now'));

CREATE TABLE blobs (id integer PRIMARY KEY, value text NOT NULL);
INSERT INTO blobs VALUES
  (1, '{"id": "CVE-0000-0001", "severities": [{"scheme": "CHMLN", "value": "high"}]}'),
  (2, '{"ranges": [{"version": {"type": "deb", "constraint": "< 1.1"}, "fix": {"version": "1.1", "state": "fixed"}}]}');

CREATE TABLE vulnerability_handles (id integer PRIMARY KEY, name text NOT NULL, status text NOT NULL, provider_id text NOT NULL, blob_id integer);
INSERT INTO vulnerability_handles VALUES (1, 'CVE-0000-0001', 'active', 'debian', 1);

CREATE TABLE operating_systems (id integer PRIMARY KEY, name text, release_id text, major_version text, minor_version text, label_version text, codename text, channel text);
INSERT INTO operating_systems VALUES (1, 'debian', 'debian', '12', '', '', 'bookworm', '');

CREATE TABLE packages (id integer PRIMARY KEY, ecosystem text, name text);
INSERT INTO packages VALUES (1, 'deb', 'greeter');

CREATE TABLE affected_package_handles (id integer PRIMARY KEY, vulnerability_id integer NOT NULL, operating_system_id integer, package_id integer, blob_id integer);
INSERT INTO affected_package_handles VALUES (1, 1, 1, 1, 2);
