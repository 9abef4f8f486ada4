# clusterform test: needs no hosts, since it only plans.

variables {
  admin_password = "only-for-tests"
  war            = { url = "https://mirror.example.com/jenkins.war", sha256 = "1111111111111111111111111111111111111111111111111111111111111111" }
  plugins = {
    configuration-as-code = { url = "https://mirror.example.com/configuration-as-code.hpi", sha256 = "2222222222222222222222222222222222222222222222222222222222222222" }
    mesos                 = { url = "https://mirror.example.com/mesos.hpi", sha256 = "3333333333333333333333333333333333333333333333333333333333333333" }
  }
}

run "plans the templates of agents, and hides the password" {
  command = plan

  assert {
    condition     = anytrue([for text in plan.after.content : strcontains(text, "mesosAgentSpecTemplates")])
    error_message = "Jenkins must know its agents."
  }

  assert {
    condition     = !strcontains(jsonencode(plan.changes), "only-for-tests")
    error_message = "The plan must not show the password."
  }
}
