# clusterform test: needs no hosts, since it only plans.

run "plans a resource estimator for each agent" {
  command = plan

  assert {
    condition     = plan.after.resource_estimator == ["org_apache_mesos_FixedResourceEstimator", "org_apache_mesos_FixedResourceEstimator"]
    error_message = "Without an estimator, nothing is lent."
  }
}
