package scheduler

import "testing"

// An agent of Mesos 1.9.0 drops the first task after a drain, and runs the second.
func TestFirstTaskAfterDrain(t *testing.T) {
	dropped := false
	m := newMaster(t, func(n int, c Call) []string {
		if tasks := launches(c); tasks != nil && !dropped {
			dropped = true
			return []string{`{"type":"UPDATE","update":{"status":{"task_id":{"value":"` + tasks[0].ID.Value +
				`"},"agent_id":{"value":"S0"},"state":"TASK_DROPPED","source":"SOURCE_AGENT",` +
				`"reason":"REASON_AGENT_DRAINING","message":"the agent is draining"}}}`}
		}
		if c.Type == "REVIVE" {
			return []string{offer("S0")}
		}
		return well(n, c)
	})
	results, err := within(t, Spec{API: m.api(), Task: Task{Command: "true"}, Agents: []Agent{{ID: "S0"}}})
	if err != nil || !results[0].Passed() {
		t.Fatal(err, results[0].Problem())
	}
}

func TestInverseOffersStayUnanswered(t *testing.T) {
	m := newMaster(t, func(n int, c Call) (events []string) {
		if c.Type == "SUBSCRIBE" {
			events = []string{`{"type":"INVERSE_OFFERS","inverse_offers":{"inverse_offers":[{"id":{"value":"I"}}]}}`}
		}
		return append(events, well(n, c)...)
	})
	_, err := within(t, Spec{API: m.api(), Task: Task{Command: "true"}, Agents: []Agent{{ID: "S0"}}})
	if answers := m.took("ACCEPT_INVERSE_OFFERS"); err != nil || len(answers) > 0 {
		t.Error(err, answers)
	}
}
