package apps

// Marathon takes only whole definitions of pods, one in each request. It can neither restart a pod
// nor return to a version by its name.

// with returns the pod as Marathon has it, with other values for some fields; nil if there is no pod.
// Its containers keep their order: Marathon would replace the tasks otherwise.
func (s shown) with(changes object) object {
	if s.pod == nil {
		return nil
	}
	o := copied(s.pod)
	delete(o, "version")
	for name, v := range changes {
		place(o, moved[name], v)
	}
	return o
}
