# clusterform test: needs no hosts, since it only plans.

run "plans the POSIX launcher" {
  command = plan

  assert {
    condition     = plan.after.launcher == ["posix"]
    error_message = "The POSIX launcher needs no control groups."
  }
}
