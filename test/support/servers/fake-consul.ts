import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import { systemClock, type Cancel } from '../../../src/entries/core.ts';

interface Pair {
  readonly LockIndex: number;
  readonly Key: string;
  readonly Flags: 0;
  readonly Value: string;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
  readonly Session?: string;
}

interface Operation {
  readonly Verb: string;
  readonly Key: string;
  readonly Value?: string;
  readonly Index?: number;
  readonly Session?: string;
}

interface Answer {
  readonly status?: number;
  readonly body: unknown;
  readonly index?: number;
}

/** An in-memory fake of Consul's HTTP API: keys, transactions, blocking queries and sessions. */
export class FakeConsul {
  readonly #server = createServer((request, response) => {
    void this.#answer(request).then(({ status = 200, body, index }) => {
      response.writeHead(status, index === undefined ? {} : { 'x-consul-index': index });
      response.end(typeof body === 'string' ? body : JSON.stringify(body));
    });
  });
  #pairs = new Map<string, Pair>();
  readonly #sessions = new Map<string, { readonly ttlMs: number; cancel: Cancel }>();
  #index = 1;
  #change = new AbortController();
  /** If set, the response to every request. */
  failure: Answer | null = null;

  /** @returns the server's URL */
  async start(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Simulates restarting a dev-mode agent: all data is lost and the index is reset. */
  restart(): void {
    this.#pairs.clear();
    this.#sessions.clear();
    this.#index = 1;
    this.#server.closeAllConnections();
  }

  stop(): void {
    for (const { cancel } of this.#sessions.values()) cancel();
    this.#server.close();
    this.#server.closeAllConnections();
  }

  async #answer(request: IncomingMessage): Promise<Answer> {
    const { pathname, searchParams } = new URL(request.url!, 'http://consul');
    const body: unknown = request.method === 'PUT' ? await json(request) : null;
    if (this.failure !== null) return this.failure;
    if (pathname === '/v1/txn') return this.#commit(body as { readonly KV: Operation }[]);
    if (pathname.startsWith('/v1/catalog/node/')) return { body: { Node: { Meta: null } } };
    if (pathname.startsWith('/v1/kv/')) return this.#read(decodeURIComponent(pathname.slice(7)), searchParams);
    const [, , , action, id = ''] = pathname.split('/');
    if (action === 'create') return this.#createSession(Number.parseInt((body as { readonly TTL: string }).TTL));
    const session = this.#sessions.get(id);
    if (action === 'destroy') this.#destroySession(id);
    else if (session === undefined) return { status: 404, body: `Session id '${id}' not found` };
    else this.#expireLater(id, session.ttlMs);
    return { body: action === 'destroy' ? true : [{ ID: id, TTL: `${session!.ttlMs}ms` }] };
  }

  async #read(key: string, options: URLSearchParams): Promise<Answer> {
    const after = Number(options.get('index') ?? 0);
    const waitMs = Number.parseInt(options.get('wait') ?? '0');
    const deadline = systemClock.now() + waitMs;
    while (this.#index <= after && systemClock.now() < deadline) {
      await sleepInBackground(systemClock, deadline - systemClock.now(), this.#change.signal);
    }
    const matches = (name: string): boolean =>
      options.has('recurse') || options.has('keys') ? name.startsWith(key) : name === key;
    const found = [...this.#pairs.values()].filter(({ Key }) => matches(Key));
    if (found.length === 0) return { status: 404, body: '', index: this.#index };
    return { body: options.has('keys') ? found.map(({ Key }) => Key) : found, index: this.#index };
  }

  #commit(operations: readonly { readonly KV: Operation }[]): Answer {
    if (operations.every(({ KV }) => KV.Verb === 'get-tree')) {
      const pairs = operations.flatMap(({ KV }) =>
        [...this.#pairs.values()].filter(({ Key }) => Key.startsWith(KV.Key)),
      );
      return { body: { Results: pairs.map((KV) => ({ KV })), Errors: null } };
    }
    const before = new Map(this.#pairs);
    const results: object[] = [];
    const index = this.#index + 1;
    for (const [OpIndex, { KV }] of operations.entries()) {
      const What = this.#apply(KV, index);
      if (What !== null) {
        this.#pairs = before;
        return { status: 409, body: { Results: null, Errors: [{ OpIndex, What }] } };
      }
      const pair = this.#pairs.get(KV.Key);
      if (pair !== undefined) results.push({ KV: KV.Verb === 'get' ? pair : { ...pair, Value: null } });
    }
    this.#notifyChange(index);
    return { body: { Results: results, Errors: null } };
  }

  /** @returns the error message, or `null` on success */
  #apply({ Verb, Key, Value = '', Index, Session }: Operation, index: number): string | null {
    const pair = this.#pairs.get(Key);
    if (Verb === 'delete') {
      this.#pairs.delete(Key);
      return null;
    }
    if (Verb === 'delete-cas') return pair === undefined ? null : `failed to delete key "${Key}", index is stale`;
    if (Verb === 'check-not-exists') return pair === undefined ? null : `key "${Key}" exists`;
    if (Verb === 'get' || Verb === 'check-index') {
      if (pair === undefined) return `key "${Key}" doesn't exist`;
      return Verb === 'get' || pair.ModifyIndex === Index ? null : `current modify index ${pair.ModifyIndex}`;
    }
    if (Session !== undefined && !this.#sessions.has(Session)) return `invalid session "${Session}"`;
    const { CreateIndex = index, LockIndex = 0 } = pair ?? {};
    const lock = Session === undefined ? { LockIndex } : { LockIndex: LockIndex + 1, Session };
    this.#pairs.set(Key, { Key, Flags: 0, Value, CreateIndex, ModifyIndex: index, ...lock });
    return null;
  }

  #notifyChange(index: number): void {
    this.#index = index;
    const before = this.#change;
    this.#change = new AbortController();
    before.abort();
  }

  #createSession(ttlMs: number): Answer {
    const ID = randomUUID();
    this.#sessions.set(ID, { ttlMs, cancel: () => {} });
    this.#expireLater(ID, ttlMs);
    return { body: { ID } };
  }

  /** Like Consul, expires a session only after twice its TTL. */
  #expireLater(id: string, ttlMs: number): void {
    const session = this.#sessions.get(id)!;
    session.cancel();
    session.cancel = systemClock.after(2 * ttlMs, () => this.#destroySession(id));
  }

  #destroySession(id: string): void {
    this.#sessions.get(id)?.cancel();
    this.#sessions.delete(id);
    for (const [key, { Session }] of this.#pairs) if (Session === id) this.#pairs.delete(key);
    this.#notifyChange(this.#index + 1);
  }
}
