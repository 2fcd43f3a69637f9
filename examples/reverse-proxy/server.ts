/**
 * A backend server that answers with its name after a few milliseconds. On SIGTERM it finishes its requests and exits.
 */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

const WORK_MS = 10;

/** The startup message for a server. */
export interface Start {
  /** The server's name, which is also its response body. */
  readonly name: string;
  /** 0 selects any free port. */
  readonly port: number;
}

process.once('message', ({ name, port }: Start) => {
  const server = createServer((_, response) => {
    setTimeout(() => response.end(name), WORK_MS * (0.5 + Math.random()));
  });
  server.listen(port, '127.0.0.1', () => process.send?.((server.address() as AddressInfo).port));
  process.on('SIGTERM', () => server.close(() => process.exit(0)));
});
process.on('disconnect', () => process.exit(1)); // the proxy is gone, perhaps killed: do not outlive it
process.on('SIGINT', () => {}); // Ctrl-C signals the whole process group; let the parent stop this process
