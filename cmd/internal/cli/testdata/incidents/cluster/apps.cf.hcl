app "web" {
  platform  = marathon.main
  command   = "touch up; exec busybox httpd -f -p $PORT0"
  instances = 2
  cpus      = 0.3
  memory    = "64MB"

  port "http" {
    route { host = "web.example.com" }
  }

  health {
    http     = "/up"
    interval = "3s"
    grace    = "15s"
  }
}

app "api" {
  platform  = marathon.main
  command   = "touch up; exec busybox httpd -f -p $PORT0"
  instances = 2
  cpus      = 0.3
  memory    = "64MB"

  port "http" {
    route { listen = 8100 }
  }

  health {
    http     = "/up"
    interval = "3s"
    grace    = "15s"
  }

  marathon {
    constraints = [["hostname", "UNIQUE"]]
  }
}

# It runs out of memory while its agent has the file /tmp/leak.
app "worker" {
  platform  = marathon.main
  command   = "until sleep 20 && [ -e /tmp/leak ]; do :; done; tail /dev/zero"
  instances = 1
  cpus      = 0.3
  memory    = "64MB"
}

# It fails its health check while its agent has the file /tmp/flap.
app "flap" {
  platform  = marathon.main
  command   = "touch up; (until sleep 20 && [ -e /tmp/flap ]; do :; done; rm up) & exec busybox httpd -f -p $PORT0"
  instances = 1
  cpus      = 0.3
  memory    = "64MB"

  port "http" {}

  health {
    http     = "/up"
    interval = "3s"
    grace    = "15s"
  }
}

# It needs a web server on m1.
app "fetched" {
  platform  = marathon.main
  command   = "sleep 1d"
  instances = 1
  cpus      = 0.3
  memory    = "64MB"

  marathon {
    fetch = [{ uri = "http://10.92.0.11:8300/app.txt" }]
  }
}
