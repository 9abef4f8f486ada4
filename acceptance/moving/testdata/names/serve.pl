# Tells each client the name of its app, and exits at once when it is stopped.
use IO::Socket::INET;
$SIG{TERM} = sub { exit };
$SIG{PIPE} = "IGNORE";
$server = IO::Socket::INET->new(LocalPort => $ENV{PORT0}, Listen => 128, ReuseAddr => 1) or die $!;
$where = -d "/etc/mesos" ? "old" : "new";
while (1) {
  $client = $server->accept or next;
  print $client "$ENV{MARATHON_APP_ID} $where\n";
  close $client;
}
