import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

/** A shortened set of typical request headers. */
const HEADERS = [
  'Host: example.com',
  'User-Agent: bench',
  'Accept: */*',
  'Accept-Encoding: gzip',
  'Cookie: theme=dark',
];
const REQUEST = Buffer.from(`GET /users/1 HTTP/1.1\r\n${HEADERS.join('\r\n')}\r\n\r\n`);

/** A closed-loop HTTP load: each connection sends its next request when the previous response is complete. */
export class Load {
  answers = 0;
  readonly #sockets: Socket[];

  constructor(port: number, connections: number) {
    this.#sockets = Array.from({ length: connections }, () => this.#connect(port));
  }

  /** Waits for `seconds`, and returns the number of responses received meanwhile. */
  async during(seconds: number): Promise<number> {
    const before = this.answers;
    await sleep(1000 * seconds);
    return this.answers - before;
  }

  /** Resolves after `count` more responses. */
  async answered(count: number): Promise<void> {
    const until = this.answers + count;
    while (this.answers < until) await sleep(10);
  }

  stop(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  #connect(port: number): Socket {
    const socket = connect({ port, host: '127.0.0.1', noDelay: true });
    let text = '';
    socket.on('data', (data) => {
      text += data.toString('latin1');
      if (!isCompleteResponse(text)) return;
      if (!text.startsWith('HTTP/1.1 200')) throw new Error(`an answer is wrong: ${text}`);
      text = '';
      this.answers++;
      socket.write(REQUEST);
    });
    socket.write(REQUEST);
    return socket;
  }
}

function isCompleteResponse(text: string): boolean {
  const end = text.indexOf('\r\n\r\n');
  if (end === -1) return false;
  const [, length] = /content-length: *(\d+)/i.exec(text) ?? [];
  return length === undefined ? text.endsWith('\r\n0\r\n\r\n') : text.length >= end + 4 + Number(length);
}
