// Package apps tests Marathon, Metronome, and their apps, jobs and routes.
package apps
