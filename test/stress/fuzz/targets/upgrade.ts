import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { createServer, get, type Server } from 'node:http';
import type { ByteStream, StreamRefusal } from '../../../../src/transport/stream/byte-stream.ts';
import { Acceptor } from '../../../../src/transport/websocket/node/acceptor.ts';
import { loadWs } from '../../../../src/transport/websocket/node/load-ws.ts';
import { checkWebSocketOptions } from '../../../../src/transport/websocket/node/options.ts';
import { FakeHttpSocket } from '../fake-socket.ts';
import { concatenate } from '../mutate.ts';
import type { Random } from '../random.ts';
import { ensure, type Target } from '../target.ts';

const PATH = '/quorate';
const ORIGINS = ['https://app.example', 'http://localhost:8080'];
const REASONS = ['malformed', 'origin', 'tls'];
const ANSWERS = /^HTTP\/1\.1 (?:101|400|403|404|417|426|100 Continue\r\n\r\nHTTP\/1\.1 426) /;
/** The status with which the shared server answers requests that are not WebSocket upgrades. */
const APP_STATUS = 501;

/**
 * Fuzzes the bytes that a WebSocket server receives before the upgrade. In the first input byte, the lowest bit selects
 * a dedicated or a shared HTTP server, and the other bits set the chunk size.
 */
export const upgrade: Target = {
  name: 'upgrade',
  valid: (random) => concatenate([random.bytes(1), Buffer.from(request(random), 'latin1')]),
  generate: (random) => concatenate([random.bytes(1), Buffer.from(oddRequest(random), 'latin1')]),
  async check(input) {
    const dedicated = (input[0] ?? 0) % 2 === 0;
    const arrival = new FakeConnection(await (dedicated ? dedicatedServer() : sharedServer()));
    const chunkBytes = (input[0] ?? 0) >> 1 || input.length;
    for (let at = 1; at < input.length; at += chunkBytes) arrival.feed(input.subarray(at, at + chunkBytes));
    const answer = await arrival.end();
    const open = answer.startsWith('HTTP/1.1 101 ');
    if (open) ensure(mayUpgrade(Buffer.from(input).toString('latin1', 1)), 'it upgrades what it must not');
    if (dedicated) ensure(answer === '' || ANSWERS.test(answer), `it answers ${JSON.stringify(answer.slice(0, 100))}`);
    return open ? 'accepted' : 'rejected';
  },
};

const KEY = 'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==';
const HEADERS = ['Host: a:1', 'Connection: Upgrade', 'Upgrade: websocket', 'Sec-WebSocket-Version: 13', KEY];
const EXTRA_HEADERS = [
  ...['https://app.example', 'http://localhost:8080', 'https://evil.example', 'null', ''].map(
    (from) => `Origin: ${from}`,
  ),
  ...['Sec-WebSocket-Protocol: a, b', 'Sec-WebSocket-Protocol: ,', 'Sec-WebSocket-Extensions: permessage-deflate'],
  ...['Expect: 100-continue', 'Expect: x', 'Content-Length: 5', 'Transfer-Encoding: chunked', 'Connection: close'],
  ...['Upgrade: h2c', 'Sec-WebSocket-Version: 7', 'X: \u00ff', ' folded', `Cookie: ${'x'.repeat(9000)}`],
];
const LINES = [`GET ${PATH} HTTP/1.1`, `GET ${PATH}?token=1 HTTP/1.1`];
const ODD_LINES = [
  ...[`POST ${PATH} HTTP/1.1`, 'GET / HTTP/1.1', `GET ${PATH}/ HTTP/1.1`, `GET ${PATH}%00 HTTP/1.1`],
  ...[`GET //host${PATH} HTTP/1.1`, `GET http://a${PATH} HTTP/1.1`, 'CONNECT a:1 HTTP/1.1', 'OPTIONS * HTTP/1.1'],
  ...[`GET ${PATH} HTTP/1.0`, `GET ${PATH}#x HTTP/1.1`, 'PRI * HTTP/2.0', '\x16\x03\x01', `GET ?${PATH} HTTP/1.1`],
];

function request(random: Random): string {
  const headers = random.oneIn(2) ? HEADERS : [...HEADERS, `Origin: ${random.pick(ORIGINS)}`];
  return [random.pick(LINES), ...headers, '', ''].join('\r\n');
}

function oddRequest(random: Random): string {
  const headers = [...HEADERS];
  for (let left = random.below(4); left > 0; left--) {
    headers.splice(random.below(headers.length + 1), random.oneIn(3) ? 1 : 0, random.pick(EXTRA_HEADERS));
  }
  const line = random.oneIn(3) ? random.pick(ODD_LINES) : random.pick(LINES);
  const whole = [line, ...headers, '', ''].join('\r\n');
  return random.oneIn(8) ? whole + request(random) : whole;
}

/**
 * A reference implementation: whether the text contains a request for this path with no origin or an allowed origin.
 * Like Node, it accepts lines without a carriage return, and a missing HTTP version.
 */
function mayUpgrade(text: string): boolean {
  const begin = /GET +\/quorate(?:\?[^ \r\n]*)?(?: +HTTP\/\d\.\d)?\r?\n/g;
  const heads = [...text.matchAll(begin)].map(({ index }) => text.slice(index).split(/\r?\n\r?\n/, 1)[0]!);
  return heads.some((head) => {
    const origins = head.split(/\r?\n/).filter((line) => /^origin:/i.test(line));
    return origins.every((line) => ORIGINS.includes(line.slice('origin:'.length).trim()));
  });
}

/** An HTTP server, and the callback for its accepted streams. */
interface Listener {
  readonly server: Server;
  accept: (stream: ByteStream) => void;
}

/** One fake connection to a server. Counts the accepted and closed streams. */
class FakeConnection {
  static #count = 0;
  readonly #socket = new FakeHttpSocket(FakeConnection.#count++ % 65_536);
  #streams = 0;
  #closed = 0;

  constructor(listening: Listener) {
    listening.accept = (stream) => this.#begin(stream);
    listening.server.emit('connection', this.#socket);
  }

  /** Feeds bytes until the upgrade succeeds. Later bytes would only test `ws`. */
  feed(bytes: Uint8Array): void {
    if (!this.#socket.written.startsWith('HTTP/1.1 101 ')) this.#socket.feed(bytes);
  }

  /** Closes the connection, and returns everything that the server wrote. */
  async end(): Promise<string> {
    this.#socket.push(null);
    await new Promise((resolve) => setImmediate(resolve));
    await this.#socket.hangUp();
    await new Promise((resolve) => setImmediate(resolve));
    ensure(this.#streams <= 1, `${this.#streams} streams are accepted on one connection`);
    ensure(
      this.#closed === this.#streams,
      `${this.#streams} streams are told ${this.#closed} times that they are over`,
    );
    return this.#socket.written;
  }

  #begin(stream: ByteStream): void {
    this.#streams++;
    stream.begin({
      connected: () => {},
      data: () => {},
      closed: (_error, refusal) => {
        this.#closed++;
        ensureRefusal(refusal);
      },
    });
  }
}

function ensureRefusal(refusal: StreamRefusal | undefined): void {
  if (refusal === undefined) return;
  ensure(REASONS.includes(refusal.reason), `the reason is ${refusal.reason}`);
  ensure(refusal.detail !== '' && refusal.detail.length < 1000, `the detail has ${refusal.detail.length} characters`);
}

let dedicated: Promise<Listener> | null = null;
let shared: Promise<Listener> | null = null;

/** An HTTP server that the transport creates itself. */
function dedicatedServer(): Promise<Listener> {
  return (dedicated ??= open({ host: '127.0.0.1', port: 0, path: PATH }));
}

/** An application's HTTP server, shared with the transport. */
function sharedServer(): Promise<Listener> {
  const server = createServer((_request, response) => void response.writeHead(APP_STATUS).end());
  return (shared ??= open({ server, path: PATH }, server));
}

type ListenOption = NonNullable<Parameters<typeof checkWebSocketOptions>[0]['listen']>;

async function open(listen: ListenOption, server?: Server): Promise<Listener> {
  const options = checkWebSocketOptions({ id: 'a', cluster: 'test', listen, origins: ORIGINS });
  const acceptor = (await Acceptor.open(options, await loadWs()))!;
  const listening: Listener = { server: server ?? (await serverOf(acceptor)), accept: (stream) => stream.destroy() };
  acceptor.listen(
    (stream) => listening.accept(stream),
    () => {},
  );
  return listening;
}

/**
 * Obtains an acceptor's HTTP server from Node's diagnostics channel by sending it a request, and then closes its port.
 */
async function serverOf({ address }: Acceptor): Promise<Server> {
  const server = await new Promise<Server>((resolve, reject) => {
    const started = (event: unknown): void => {
      unsubscribe('http.server.request.start', started);
      resolve((event as { readonly server: Server }).server);
    };
    subscribe('http.server.request.start', started);
    get(address!.replace('ws:', 'http:'), { agent: false }).once('error', reject).end();
  });
  server.close();
  server.closeAllConnections();
  return server;
}
