import { spawn, type ChildProcessByStdio } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { ExampleError } from '../helpers/errors.ts';
import { CODES, MaelstromError, type Body, type Message } from './protocol.ts';

const CLIENT = 'c1';
const REQUEST_TIMEOUT_MS = 2000;
const INIT_TIMEOUT_MS = 60_000;

export interface NetworkOptions {
  readonly nodes: number;
  /** Each message takes from 0 to twice this time, so messages overtake each other. */
  readonly latencyMs: number;
  /** The percentage of the messages between nodes that are lost. */
  readonly loss: number;
}

/** Runs each node in a child process, and carries their messages with latency, loss and partitions. */
export class Network implements AsyncDisposable {
  readonly ids: readonly string[];
  /** Rejects when a node exits or breaks the protocol. */
  readonly failure: Promise<never>;
  /** The node that is cut off from the other nodes. Clients still reach it. */
  isolated: string | null = null;
  /** The number of messages between nodes that were dropped. */
  dropped = 0;
  readonly #options: NetworkOptions;
  readonly #random: () => number;
  readonly #children = new Map<string, ChildProcessByStdio<Writable, Readable, null>>();
  readonly #pending = new Map<unknown, (reply: Body) => void>();
  #fail!: (error: Error) => void;
  #lastMessageId = 0;

  constructor(program: URL, options: NetworkOptions, random: () => number) {
    this.ids = Array.from({ length: options.nodes }, (_, at) => `n${at + 1}`);
    this.failure = new Promise((_, reject) => (this.#fail = reject));
    this.failure.catch(() => {}); // the nodes also exit when the run is over
    this.#options = options;
    this.#random = random;
    for (const id of this.ids) this.#start(id, program);
  }

  /** Tells each node its id and its peers. */
  async init(): Promise<void> {
    const init = (id: string): Promise<Body> =>
      this.request(id, { type: 'init', node_id: id, node_ids: this.ids }, INIT_TIMEOUT_MS);
    await Promise.all(this.ids.map(init));
  }

  /** Sends a client's request, and resolves with the reply. @throws MaelstromError */
  async request(node: string, body: Body, timeoutMs = REQUEST_TIMEOUT_MS): Promise<Body> {
    const id = ++this.#lastMessageId;
    let timer: NodeJS.Timeout | undefined;
    const reply = await new Promise<Body>((resolve) => {
      timer = setTimeout(resolve, timeoutMs, { type: 'error', code: CODES.timeout, text: `${node} did not reply` });
      this.#pending.set(id, resolve);
      this.#route({ src: CLIENT, dest: node, body: { ...body, msg_id: id } });
    });
    clearTimeout(timer);
    this.#pending.delete(id);
    if (reply.type === 'error') throw new MaelstromError(Number(reply['code']), String(reply['text']));
    if (reply.type !== `${body.type}_ok`) throw new ExampleError(`${node} answered ${body.type} with ${reply.type}`);
    return reply;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const killed = [...this.#children.values()].filter((child) => child.kill('SIGKILL'));
    await Promise.all(killed.map((child) => once(child, 'exit')));
  }

  #start(id: string, program: URL): void {
    const args = [...process.execArgv, fileURLToPath(program)];
    const child = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    child.on('exit', () => this.#fail(new ExampleError(`${id} has exited`)));
    child.stdin.on('error', () => {}); // the exit is reported instead
    createInterface({ input: child.stdout }).on('line', (line) => {
      try {
        this.#route(JSON.parse(line) as Message);
      } catch {
        this.#fail(new ExampleError(`${id} printed a line that is no message: ${line}`));
      }
    });
    this.#children.set(id, child);
  }

  #route(message: Message): void {
    const { src, dest, body } = message;
    const isBetweenNodes = src !== CLIENT && dest !== CLIENT;
    const isCut = src === this.isolated || dest === this.isolated;
    if (isBetweenNodes && (isCut || this.#random() * 100 < this.#options.loss)) {
      this.dropped++;
      return;
    }
    const deliver = (): void => {
      if (dest === CLIENT) this.#pending.get(body['in_reply_to'])?.(body);
      else this.#children.get(dest)?.stdin.write(`${JSON.stringify(message)}\n`);
    };
    setTimeout(deliver, this.#random() * 2 * this.#options.latencyMs);
  }
}
