// Answers every request with the path that was asked for.
import { createServer } from "node:http";

const server = createServer((request, response) => {
  response.end(`hello from Node, you asked for ${request.url}\n`);
});
server.listen(process.env.PORT ?? 8080);

// The first process of a container must handle SIGTERM itself: the kernel applies no default.
process.on("SIGTERM", () => {
  server.close();
  server.closeIdleConnections();
});
