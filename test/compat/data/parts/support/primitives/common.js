// Helpers shared by the data's writer and its checks. They import quorate only through its public entry points.
import { join } from 'node:path';
import { withSessions } from 'quorate/host/sessions';
import { MultiPaxosNode } from 'quorate/paxos';
import { RaftNode } from 'quorate/raft';
import { openFileJournal } from 'quorate/storage/file';
import { MemoryNetwork } from 'quorate/transport/memory';

export const bytes = (text) => new TextEncoder().encode(text);
export const text = (data) => new TextDecoder().decode(data);
export const hex = (data) => Buffer.from(data).toString('hex');
export const unhex = (digits) => new Uint8Array(Buffer.from(digits, 'hex'));

/** Converts a value to JSON-safe form, with byte arrays as hex. `fromJson` is the inverse. */
export const toJson = (value) =>
  value instanceof Uint8Array
    ? { $hex: hex(value) }
    : Array.isArray(value)
      ? value.map(toJson)
      : typeof value === 'object' && value !== null
        ? Object.fromEntries(Object.entries(value).map(([name, part]) => [name, toJson(part)]))
        : value;
export const fromJson = (value) =>
  Array.isArray(value)
    ? value.map(fromJson)
    : typeof value !== 'object' || value === null
      ? value
      : typeof value.$hex === 'string'
        ? unhex(value.$hex)
        : Object.fromEntries(Object.entries(value).map(([name, part]) => [name, fromJson(part)]));

export async function until(what, holds, ms = 15_000) {
  for (const end = Date.now() + ms; ;) {
    const found = await holds();
    if (found) return found;
    if (Date.now() > end) throw new Error(`not within ${ms / 1000} s: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
}

/** A state machine that appends each command to a list of strings and returns the list's length. */
export class Texts {
  all = [];
  apply(commands) {
    return commands.map(({ data }) => this.all.push(text(data)));
  }
  snapshot() {
    return [bytes(JSON.stringify(this.all))];
  }
  async restore(chunks) {
    const pieces = [];
    for await (const chunk of chunks) pieces.push(chunk);
    this.all = JSON.parse(Buffer.concat(pieces).toString());
  }
}

const ENGINES = { raft: RaftNode, 'multi-paxos': MultiPaxosNode };

/** An in-process cluster of replicated-log nodes with client sessions. Each node has its own journal directory. */
export class Cluster {
  network = new MemoryNetwork();
  servers = new Map();

  constructor(engine, directory, options = {}) {
    Object.assign(this, { engine, directory, options });
  }

  async start(id, members) {
    const texts = new Texts();
    const stateMachine = withSessions(texts);
    const transport = this.network.transport(id);
    const journal = await openFileJournal({
      directory: join(this.directory, id),
      cluster: this.engine,
      node: id,
      segmentBytes: 4096,
    });
    const timing = { electionTimeoutMs: 1000, heartbeatIntervalMs: 100, group: 'texts' };
    const node = await ENGINES[this.engine].open({
      ...timing,
      ...this.options,
      transport,
      journal,
      stateMachine,
      members,
    });
    const server = { id, node, journal, transport, texts, stateMachine };
    node.on('failed', (error) => (server.failure = error));
    this.servers.set(id, server);
    return server;
  }

  leader() {
    return until(`a leader of ${this.engine}`, () => {
      for (const { id, failure } of this.servers.values())
        if (failure) throw new Error(`${id} failed`, { cause: failure });
      return [...this.servers.values()].find(({ node }) => node.status().role === 'leader');
    });
  }

  async stop(id) {
    const { node, journal, transport } = this.servers.get(id);
    this.servers.delete(id);
    await node.close();
    await journal.close();
    await transport.close();
  }

  async close() {
    for (const id of [...this.servers.keys()]) await this.stop(id);
  }
}

/** The change functions of the stored registers. */
export const changes = {
  add: (sum, by) => (sum ?? 0) + by,
  put: (_, value) => value,
};

/** The contents of a journal as lines. */
export async function linesOf(journal) {
  const lines = [];
  for await (const item of journal.replay()) {
    if (item.type === 'record') {
      lines.push(`${item.record.group} ${item.record.index} ${text(item.record.data)}`);
    } else {
      const chunks = [];
      for await (const chunk of item.chunks) chunks.push(chunk);
      lines.push(`${item.group} checkpoint ${Buffer.concat(chunks)}`);
    }
  }
  return lines;
}
