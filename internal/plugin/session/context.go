package session

// ContextName returns the name of the kubeconfig's context that is in use, or "" if there is none.
func (s *Session) ContextName() string {
	if *s.flags.Context != "" {
		return *s.flags.Context
	}
	raw, _ := s.flags.ToRawKubeConfigLoader().RawConfig() // RESTConfig reports the error
	return raw.CurrentContext
}
