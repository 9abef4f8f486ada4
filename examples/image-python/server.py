"""Answers every request; what it says and where it listens stands in a file."""

import configparser
import http.server
import signal
import ssl
import sys

import roots

config = configparser.ConfigParser(interpolation=None)
config.read(sys.argv[1])
server = config["server"]


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        text = "hello from Python, %s\n" % server["greeting"]
        if self.path == "/status":
            authorities = ssl.create_default_context().cert_store_stats()["x509_ca"]
            text = "%d authorities, and the cube root of 27 is %g\n" % (authorities, roots.cube(27))
        body = text.encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *args):
        pass


# A program that is process 1 has to say itself what SIGTERM does.
signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
http.server.HTTPServer((server["address"], int(server["port"])), Handler).serve_forever()
