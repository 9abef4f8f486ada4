package scheduler

import (
	"encoding/json"

	"github.com/clusterform/clusterform/providers/mesos/message"
)

// The calls and events of the v1 API (include/mesos/v1/scheduler/scheduler.proto), with what only they
// have of mesos.proto.

// Call is scheduler::Call.
type Call struct {
	Type           string       `json:"type"`
	Framework      message.ID   `json:"framework_id,omitzero"`
	Subscribe      *Subscribe   `json:"subscribe,omitempty"`
	Accept         *Accept      `json:"accept,omitempty"`
	Decline        *Decline     `json:"decline,omitempty"`
	AcceptInverse  *Inverse     `json:"accept_inverse_offers,omitempty"`
	DeclineInverse *Inverse     `json:"decline_inverse_offers,omitempty"`
	Kill           *Kill        `json:"kill,omitempty"`
	Acknowledge    *Acknowledge `json:"acknowledge,omitempty"`
	Reconcile      *Reconcile   `json:"reconcile,omitempty"`
}

type (
	Subscribe struct {
		Framework message.Framework `json:"framework_info"`
		Force     bool              `json:"force"`
	}
	Accept struct {
		Offers     []message.ID `json:"offer_ids"`
		Operations []Operation  `json:"operations"`
		Filters    *Filters     `json:"filters,omitempty"`
	}
	Operation struct {
		Type   string  `json:"type"`
		Launch *Launch `json:"launch,omitempty"`
	}
	Launch struct {
		Tasks []TaskInfo `json:"task_infos"`
	}
	Decline struct {
		Offers  []message.ID `json:"offer_ids"`
		Filters *Filters     `json:"filters,omitempty"`
	}
	Inverse struct {
		Offers []message.ID `json:"inverse_offer_ids"`
	}
	Filters struct {
		Refuse float64 `json:"refuse_seconds"`
	}
	Kill struct {
		Task   message.ID  `json:"task_id"`
		Agent  *message.ID `json:"agent_id,omitempty"`
		Policy *KillPolicy `json:"kill_policy,omitempty"`
	}
	KillPolicy struct {
		Grace Span `json:"grace_period"`
	}
	Span struct {
		Nanoseconds int64 `json:"nanoseconds"`
	}
	Acknowledge struct {
		Agent message.ID `json:"agent_id"`
		Task  message.ID `json:"task_id"`
		UUID  []byte     `json:"uuid"`
	}
	Reconcile struct {
		Tasks []Known `json:"tasks"`
	}
	Known struct {
		Task  message.ID  `json:"task_id"`
		Agent *message.ID `json:"agent_id,omitempty"`
	}
)

// TaskInfo is what to run.
type TaskInfo struct {
	Name       string             `json:"name"`
	ID         message.ID         `json:"task_id"`
	Agent      message.ID         `json:"agent_id"`
	Resources  []message.Resource `json:"resources"`
	Command    *Command           `json:"command"`
	Container  *Container         `json:"container,omitempty"`
	KillPolicy *KillPolicy        `json:"kill_policy,omitempty"`
}

type (
	Command struct {
		Shell       bool        `json:"shell"`
		Value       string      `json:"value,omitempty"`
		User        string      `json:"user,omitempty"`
		URIs        []URI       `json:"uris,omitempty"`
		Arguments   []string    `json:"arguments,omitempty"`
		Environment Environment `json:"environment,omitzero"`
	}
	Environment struct {
		Variables []Variable `json:"variables"`
	}
	Variable struct {
		Name  string `json:"name"`
		Value string `json:"value"`
	}
	Volume struct {
		Path string `json:"container_path"`
		Host string `json:"host_path"`
		Mode string `json:"mode"`
	}
	URI struct {
		Value      string `json:"value"`
		Extract    bool   `json:"extract"`
		Executable bool   `json:"executable,omitempty"`
		File       string `json:"output_file,omitempty"`
	}
	Container struct {
		Type     string            `json:"type"`
		Docker   *DockerImage      `json:"docker,omitempty"`
		Mesos    *MesosImage       `json:"mesos,omitempty"`
		Networks []message.Network `json:"network_infos,omitempty"`
		Volumes  []Volume          `json:"volumes,omitempty"`
	}
	DockerImage struct {
		Image      string      `json:"image"`
		Pull       bool        `json:"force_pull_image,omitempty"`
		Network    string      `json:"network,omitempty"`
		Parameters []Parameter `json:"parameters,omitempty"`
		Privileged bool        `json:"privileged,omitempty"`
	}
	// Parameter is an option of docker run.
	Parameter struct {
		Key   string `json:"key"`
		Value string `json:"value"`
	}
	MesosImage struct {
		Image Image `json:"image"`
	}
	Image struct {
		Type   string    `json:"type"`
		Docker ImageName `json:"docker"`
	}
	ImageName struct {
		Name string `json:"name"`
	}
)

// Event is scheduler::Event.
type Event struct {
	Type       string `json:"type"`
	Subscribed *struct {
		Framework message.ID `json:"framework_id"`
		Heartbeat float64    `json:"heartbeat_interval_seconds"`
	} `json:"subscribed"`
	Offers *struct {
		Offers []Offer `json:"offers"`
	} `json:"offers"`
	InverseOffers *struct {
		Offers []struct {
			ID    message.ID `json:"id"`
			Agent message.ID `json:"agent_id"`
		} `json:"inverse_offers"`
	} `json:"inverse_offers"`
	Rescind *struct {
		Offer message.ID `json:"offer_id"`
	} `json:"rescind"`
	Update *struct {
		Status Status `json:"status"`
	} `json:"update"`
	Error *struct {
		Message string `json:"message"`
	} `json:"error"`
}

// Offer is resources of one agent.
type Offer struct {
	ID        message.ID         `json:"id"`
	Agent     message.ID         `json:"agent_id"`
	Hostname  string             `json:"hostname"`
	Resources []message.Resource `json:"resources"`
	URL       *struct {
		Address struct {
			IP   string `json:"ip"`
			Port int    `json:"port"`
		} `json:"address"`
	} `json:"url"`
	Attributes []struct {
		Name   string                 `json:"name"`
		Text   struct{ Value string } `json:"text"`
		Scalar *message.Scalar        `json:"scalar"`
	} `json:"attributes,omitempty"`
	Domain json.RawMessage `json:"domain,omitempty"`
	// Unavailability is set when maintenance of the agent is scheduled.
	Unavailability json.RawMessage `json:"unavailability"`
}

// Status is TaskStatus. One with a UUID is repeated until it is acknowledged.
type Status struct {
	Task    message.ID  `json:"task_id"`
	State   string      `json:"state"`
	Message string      `json:"message"`
	Source  string      `json:"source"`
	Reason  string      `json:"reason"`
	Agent   *message.ID `json:"agent_id"`
	UUID    []byte      `json:"uuid"`
}
