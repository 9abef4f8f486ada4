# All programs of the shop; the argument chooses one. They only need the Perl of debian:12-slim.
# None repeats a failed call, so that a client sees each fault.
use strict;
use IO::Socket::INET;
$SIG{TERM} = sub { exit };
$SIG{PIPE} = $SIG{CHLD} = "IGNORE";

# Returns HOST:PORT from the first SRV record of a name.
sub look_up {
  my ($name) = @_;
  open my $settings, "<", "/etc/resolv.conf" or die "resolv.conf: $!\n";
  my ($server) = map { /^nameserver (\S+)/ } <$settings>;
  my $socket = IO::Socket::INET->new(PeerAddr => "$server:53", Proto => "udp");
  $socket->sockopt(SO_RCVTIMEO, pack "q2", 10, 0);
  $socket->send(pack("n6 (C/a)*", 1, 0x100, 1, 0, 0, 0, split /\./, $name) . pack("C n2", 0, 33, 1));
  $socket->recv(my $answer, 512);
  my ($port, $target) = $answer =~ /\0\x21\0\x01\0\0.{8}(..)([^\0]+)/s or die "$name has no SRV record\n";
  return join(".", unpack "(C/a)*", $target) . ":" . unpack "n", $port;
}

sub dial { IO::Socket::INET->new(PeerAddr => $_[0], Timeout => 10) or die "$_[0]: $@\n" }

sub call {
  my ($address, $request) = @_;
  my $socket = dial($address);
  print $socket "$request HTTP/1.0\r\n\r\n";
  my ($head, $body) = split /\r\n\r\n/, join("", <$socket>), 2;
  $head =~ /^\S+ 200/ or die "$address: " . ($body || "no answer\n");
  return $body;
}

# Runs statements in PostgreSQL, and returns the first column when they are committed.
sub sql {
  my ($statements) = @_;
  my $socket = dial($ENV{DATABASE});
  my $sized = sub { pack("N", 4 + length $_[0]) . $_[0] };
  print $socket $sized->(pack("n2", 3, 0) . "user\0postgres\0\0"), "Q", $sized->("$statements\0"), "X", $sized->("");
  my ($rows, $ready);
  while (read $socket, my $head, 5) {
    my ($type, $size) = unpack "a N", $head;
    read $socket, my $body, $size - 4;
    die "$ENV{DATABASE}: ", $body =~ /\0M([^\0]*)/, "\n" if $type eq "E";
    $rows .= unpack("x2 N/a", $body) . "\n" if $type eq "D";
    return $rows if $type eq "Z" && ++$ready == 2;
  }
  die "$ENV{DATABASE}: no answer\n";
}

# Serves HTTP. The handler finds the method and the path in $_.
sub serve {
  my ($handler) = @_;
  my $port = $ENV{LISTEN} || $ENV{PORT_HTTP};
  my $server = IO::Socket::INET->new(LocalPort => $port, Listen => 128, ReuseAddr => 1) or die "port $port: $!\n";
  while (1) {
    my $client = $server->accept or next;
    next if fork;
    close $server;
    my ($request) = <$client> =~ /^(\S+ \S+)/ or exit;
    while (<$client>) { last if /^\r?$/ }
    $_ = $request;
    my $body = $_ eq "GET /health" ? "well\n" : eval { $handler->() };
    print $client $@ ? "HTTP/1.0 500 Failed\r\n\r\n$@" : "HTTP/1.0 200 OK\r\n\r\n$body";
    exit;
  }
}

sub api {
  my $price = call($ENV{CACHE}, "GET /price");
  return $price if $_ eq "GET /price";
  return sql("select item || ' is ' || state from orders") if $_ eq "GET /orders";
  my ($item) = m{^POST /orders/(\w+)$} or die "unknown request\n";
  return sql("insert into orders values ('$item', 'confirmed') returning item || ' is ' || state");
}

sub work {
  while (sleep 1) {
    eval {
      sql("create table if not exists orders (item text, state text);
           update orders set state = 'shipped' where state = 'confirmed'");
    };
    warn $@ if $@;
  }
}

my %programs = (
  web    => sub { serve(sub { call(look_up($ENV{API}), $_) }) },
  api    => sub { serve(\&api) },
  cache  => sub { serve(sub { "3 EUR\n" }) },
  worker => \&work,
  order  => sub { print call(look_up($ENV{API}), "POST /orders/$ARGV[1]") },
  files  => sub { serve(sub { open my $program, "<", $0 or die "$0: $!\n"; join "", <$program> }) },
);
$programs{$ARGV[0]}->();
