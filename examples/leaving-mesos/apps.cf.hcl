locals {
  # A web server that answers with its name, version and port, and exits at once when it is stopped.
  serve = <<-SH
    exec perl -MIO::Socket::INET -e '
      $SIG{TERM} = sub { exit }; $SIG{PIPE} = "IGNORE";
      $server = IO::Socket::INET->new(LocalPort => $ENV{PORT_HTTP}, Listen => 1024, ReuseAddr => 1) or die $!;
      while (1) {
        $client = $server->accept or next;
        while (<$client>) { last if /^\r?$/ }
        print $client "HTTP/1.0 200 OK\r\n\r\n$ENV{MARATHON_APP_ID} $ENV{VERSION} on port $ENV{PORT_HTTP}\n";
        close $client;
      }'
  SH
}

app "site" {
  for_each  = toset(["www", "api", "blog", "search"])
  platform  = marathon.main
  name      = each.key
  image     = local.image
  command   = local.serve
  instances = 2
  cpus      = 0.05
  memory    = "32MB"
  env       = { VERSION = "1" }

  port "http" {
    route { host = "${each.key}.example.com" }
  }

  health {
    http     = "/"
    interval = "5s"
  }
}

# It must never run twice.
app "mailer" {
  platform  = marathon.main
  overlap   = false
  image     = local.image
  command   = "exec perl -e '$SIG{TERM} = sub { exit }; sleep'"
  instances = 1
  cpus      = 0.05
  memory    = "32MB"
  env       = { SHOP = "shop.marathon.mesos" }
}
