/* Prints square roots: of its arguments, or with --serve of the number in each request (GET /2). */
#include <math.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int serve(const char *port)
{
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port ? atoi(port) : 8080)};
	int server = socket(AF_INET, SOCK_STREAM, 0);
	if (bind(server, (struct sockaddr *)&address, sizeof address) || listen(server, 16)) {
		perror("root");
		return 1;
	}
	signal(SIGPIPE, SIG_IGN);
	signal(SIGTERM, _exit); /* the first process of a container has no default for it */
	for (;;) {
		char request[4096] = "";
		double number = 0;
		int client = accept(server, NULL, NULL);
		if (read(client, request, sizeof request - 1) > 0) {
			sscanf(request, "GET /%lf", &number);
			dprintf(client, "HTTP/1.0 200 OK\r\n\r\nthe root of %g is %.4f\n", number, sqrt(number));
		}
		close(client);
	}
}

int main(int argc, char **argv)
{
	if (argc == 2 && strcmp(argv[1], "--serve") == 0)
		return serve(getenv("PORT"));
	for (int i = 1; i < argc; i++)
		printf("the root of %s is %.4f\n", argv[i], sqrt(atof(argv[i])));
	return argc > 1 ? 0 : 2;
}
