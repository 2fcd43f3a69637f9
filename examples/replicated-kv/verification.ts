import type { NodeId } from 'quorate/core';
import type { KvClient } from './client.ts';
import type { History } from './history.ts';
import type { Json } from './kv-state-machine.ts';
import type { DumpReply } from './protocol.ts';
import type { Workload } from './workload.ts';

/** The result of reading back all data. Keys are listed in write order. */
export interface Verdict {
  /** Keys whose acknowledged value is missing or different on a server. */
  readonly lost: readonly string[];
  /** Keys that exist on a server but were never written. */
  readonly foreign: readonly string[];
  /** Keys that are not the same on all servers. */
  readonly unequal: readonly string[];
}

/** The client method that verification uses. */
type Dumper = Pick<KvClient, 'dump'>;

/** A server's keys and values. Values are JSON strings, for easy comparison. */
type Contents = ReadonlyMap<string, string>;

/** The inputs of {@link verify}. */
export interface VerificationOptions {
  readonly workload: Workload;
  readonly client: Dumper;
  readonly ids: readonly NodeId[];
  readonly history: History;
  /** The first unused process id in the history. */
  readonly firstProcess: number;
  /** Keys whose final values are unpredictable, but must be equal on all servers. */
  readonly unforeseen: readonly string[];
}

/** Reads everything back from each server, and compares it with what was acknowledged and with each other. */
export async function verify(options: VerificationOptions): Promise<Verdict> {
  const { workload, client, ids, history, firstProcess, unforeseen } = options;
  const expected = contentsOf(workload);
  const keys = [...expected.keys(), ...unforeseen];
  const replicas: Contents[] = [];
  for (const [i, id] of ids.entries()) {
    const recordResults = recordReads(history, id, keys, firstProcess + i * keys.length);
    const contents = await readReplica(client, id);
    recordResults(contents);
    replicas.push(contents);
  }
  return compare(expected, replicas, new Set(unforeseen));
}

/** Every write was acknowledged when the run came to its end, so all of them are expected. */
function contentsOf(workload: Workload): Contents {
  const contents = new Map<string, string>();
  for (let index = 0; index < workload.size; index++) {
    const [key, value] = workload.at(index);
    contents.set(key, JSON.stringify(value));
  }
  return contents;
}

async function readReplica(client: Dumper, id: NodeId): Promise<Contents> {
  const contents = new Map<string, string>();
  for (let from: number | null = 0; from !== null;) {
    const { entries, next }: DumpReply = await client.dump(id, from);
    for (const [key, value] of entries) contents.set(key, JSON.stringify(value));
    from = next;
  }
  return contents;
}

/**
 * Records a dump as concurrent reads of all keys, each by its own logical process. Returns a function that records
 * their results.
 */
function recordReads(history: History, replica: NodeId, keys: readonly string[], firstProcess: number) {
  const ids = keys.map((key, i) => history.call({ op: 'get', process: firstProcess + i, key, replica }));
  return (contents: Contents): void => {
    const values = new Map<string, Json>(); // cache parsed values, since the same few records repeat
    for (const [i, key] of keys.entries()) {
      const text = contents.get(key);
      if (text !== undefined && !values.has(text)) values.set(text, JSON.parse(text) as Json);
      const value = text === undefined ? null : values.get(text)!;
      history.returned(ids[i]!, { outcome: 'ok', found: text !== undefined, value });
    }
  };
}

function compare(expected: Contents, replicas: readonly Contents[], unforeseen: ReadonlySet<string>): Verdict {
  const keys = new Set([...expected.keys(), ...replicas.flatMap((replica) => [...replica.keys()])]);
  const lost: string[] = [];
  const foreign: string[] = [];
  const unequal: string[] = [];
  for (const key of keys) {
    const value = expected.get(key);
    if (value === undefined) {
      if (!unforeseen.has(key)) foreign.push(key);
    } else if (replicas.some((replica) => replica.get(key) !== value)) {
      lost.push(key);
    }
    if (replicas.some((replica) => replica.get(key) !== replicas[0]!.get(key))) unequal.push(key);
  }
  return { lost, foreign, unequal };
}
