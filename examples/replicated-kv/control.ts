import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from './errors.ts';

/** How long `close` waits for pending replies to be delivered. */
const CLOSE_GRACE_MS = 1000;

/** A request from another terminal to a `--keep` cluster. Requests and replies are single JSON lines. */
export type ControlRequest =
  /** Stop the cluster. The reply is sent after cleanup. */
  | { readonly op: 'stop' }
  /** Issue a certificate for this client. */
  | { readonly op: 'certificate'; readonly id: string };

/** The reply to a {@link ControlRequest}. */
export type ControlReply = { readonly ok: unknown } | { readonly error: string };

/**
 * Serves control requests on a Unix socket in a folder private to the user. A successful connection also proves that
 * the cluster is alive, because the operating system closes the socket when the process exits.
 */
export class ControlServer {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  private constructor(handler: (request: ControlRequest) => Promise<unknown>) {
    this.#server = createServer((socket) => {
      socket.on('error', () => {}); // the client disconnected
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
      serve(socket, handler).catch(() => socket.destroy()); // malformed request
    });
  }

  static async listen(path: string, handler: (request: ControlRequest) => Promise<unknown>): Promise<ControlServer> {
    const control = new ControlServer(handler);
    control.#server.listen(path);
    await once(control.#server, 'listening');
    return control;
  }

  /** Stops listening, and gives pending replies a moment to be sent. */
  async close(): Promise<void> {
    const closed = once(this.#server, 'close');
    this.#server.close();
    await Promise.race([closed, sleep(CLOSE_GRACE_MS, null, { ref: false })]);
    for (const socket of this.#sockets) socket.destroy();
  }
}

async function serve(socket: Socket, handler: (request: ControlRequest) => Promise<unknown>): Promise<void> {
  for await (const line of createInterface({ input: socket })) {
    const reply: ControlReply = await handler(JSON.parse(line) as ControlRequest).then(
      (ok) => ({ ok: ok ?? null }),
      (error: unknown) => ({ error: messageOf(error) }),
    );
    socket.end(`${JSON.stringify(reply)}\n`);
    return;
  }
}

/** Sends a control request. Returns `null` if no cluster is listening, or if it exits without replying. */
export async function askControl(path: string, request: ControlRequest): Promise<ControlReply | null> {
  const socket = connect(path);
  try {
    await once(socket, 'connect');
    socket.write(`${JSON.stringify(request)}\n`);
    for await (const line of createInterface({ input: socket })) return JSON.parse(line) as ControlReply;
    return null;
  } catch (error) {
    if (['ENOENT', 'ECONNREFUSED', 'ECONNRESET', 'EPIPE'].includes((error as NodeJS.ErrnoException).code ?? ''))
      return null;
    throw error;
  } finally {
    socket.destroy();
  }
}

/** Whether a process is listening on the socket. */
export async function isAlive(path: string): Promise<boolean> {
  const socket = connect(path);
  try {
    await once(socket, 'connect');
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}
