/** The clients' side of each workload: the requests to send, and the check of the replies. */
import { casRegisterModel, checkLinearizability, HistoryRecorder, type CasRegisterInput } from 'quorate/testing';
import type { Network } from './network.ts';
import { CODES, MaelstromError, type Body } from './protocol.ts';

export interface Workload {
  /** Runs once, after `init`. */
  prepare?(): Promise<unknown>;
  /** Sends one request to a node, and records its result. @throws MaelstromError */
  step(node: string): Promise<void>;
  /** Describes the violation, or returns `null` if there is none. */
  check(): string | null | Promise<string | null>;
  /** Whether the nodes only converge eventually, so that a failed check is repeated for a while. */
  readonly isEventual: boolean;
}

/** Returns a random whole number from 0 to `count - 1`. */
type Pick = (count: number) => number;

interface WorkloadType {
  readonly program: URL;
  create(network: Network, pick: Pick): Workload;
}

export const WORKLOADS: Record<string, WorkloadType> = {
  'unique-ids': { program: new URL('./unique-ids.ts', import.meta.url), create: uniqueIds },
  broadcast: { program: new URL('./broadcast.ts', import.meta.url), create: broadcast },
  'g-counter': {
    program: new URL('./counter.ts', import.meta.url),
    create: (network, pick) => counter(network, () => pick(5)),
  },
  'pn-counter': {
    program: new URL('./counter.ts', import.meta.url),
    create: (network, pick) => counter(network, () => pick(11) - 5),
  },
  'lin-kv': { program: new URL('./lin-kv.ts', import.meta.url), create: linearizableStore },
};

const isDefinite = (error: unknown): boolean => error instanceof MaelstromError && error.isDefinite;

function readAll(network: Network): Promise<Body[]> {
  return Promise.all(network.ids.map((node) => network.request(node, { type: 'read' })));
}

/** No id is given out twice. */
function uniqueIds(network: Network): Workload {
  const ids: string[] = [];
  return {
    isEventual: false,
    async step(node) {
      ids.push(JSON.stringify((await network.request(node, { type: 'generate' }))['id']));
    },
    check() {
      const repeats = ids.length - new Set(ids).size;
      return repeats === 0 ? null : `${repeats} ids are repeats`;
    },
  };
}

/** Every node gets every acknowledged message, and none that nobody sent. */
function broadcast(network: Network): Workload {
  const sent = new Set<unknown>();
  const acknowledged: number[] = [];
  const { ids } = network;
  const topology = Object.fromEntries(ids.map((id) => [id, ids.filter((other) => other !== id)]));
  return {
    isEventual: true,
    prepare: () => Promise.all(ids.map((node) => network.request(node, { type: 'topology', topology }, 60_000))),
    async step(node) {
      const message = sent.size;
      sent.add(message);
      await network.request(node, { type: 'broadcast', message });
      acknowledged.push(message);
    },
    async check() {
      for (const [at, reply] of (await readAll(network)).entries()) {
        const found = new Set(reply['messages'] as unknown[]);
        const missing = acknowledged.filter((message) => !found.has(message));
        if (missing.length > 0) return `${ids[at]} lacks ${missing.length} messages`;
        if ([...found].some((message) => !sent.has(message))) return `${ids[at]} has a message that nobody sent`;
      }
      return null;
    },
  };
}

/** Every node ends with the same sum: that of all acknowledged deltas, and of any of the indefinite ones. */
function counter(network: Network, nextDelta: () => number): Workload {
  let acknowledged = 0;
  let indefiniteSums = new Set([0]);
  return {
    isEventual: true,
    async step(node) {
      const delta = nextDelta();
      try {
        await network.request(node, { type: 'add', delta });
        acknowledged += delta;
      } catch (error) {
        if (!isDefinite(error)) indefiniteSums = new Set([...indefiniteSums].flatMap((sum) => [sum, sum + delta]));
        throw error;
      }
    },
    async check() {
      const sums = (await readAll(network)).map((reply) => Number(reply['value']));
      const isValid = new Set(sums).size === 1 && indefiniteSums.has(sums[0]! - acknowledged);
      return isValid ? null : `the nodes have ${sums.join(', ')}, but the acknowledged sum is ${acknowledged}`;
    },
  };
}

/** Clients move on to a new key after this many requests, which keeps the check fast. */
const REQUESTS_PER_KEY = 50;

/** The history of each key is linearizable. A request with a definite error must have had no effect. */
function linearizableStore(network: Network, pick: Pick): Workload {
  const recorders: HistoryRecorder<CasRegisterInput, unknown>[] = [];
  let requests = 0;
  let lastValue = 0;

  /** Each value is written at most once, so that a read shows which request took effect. */
  function nextInput(): CasRegisterInput {
    const kind = pick(3);
    if (kind === 0) return { op: 'read' };
    const value = ++lastValue;
    return kind === 1 ? { op: 'write', value } : { op: 'cas', from: value - 1 - pick(3), to: value };
  }

  /** Returns the output that the model expects. A missing key and a failed comparison are answers, not failures. */
  async function send(node: string, key: number, { op, ...fields }: CasRegisterInput): Promise<unknown> {
    try {
      const reply = await network.request(node, { type: op, key, ...fields });
      return op === 'read' ? reply['value'] : true;
    } catch (error) {
      const code = error instanceof MaelstromError ? error.code : null;
      if (op === 'read' && code === CODES.keyDoesNotExist) return null;
      if (op === 'cas' && (code === CODES.keyDoesNotExist || code === CODES.preconditionFailed)) return false;
      throw error;
    }
  }

  return {
    isEventual: false,
    async step(node) {
      const key = Math.floor(requests++ / REQUESTS_PER_KEY);
      const recorder = (recorders[key] ??= new HistoryRecorder());
      const input = nextInput();
      const call = recorder.call(requests, input);
      try {
        recorder.ok(call, await send(node, key, input));
      } catch (error) {
        if (isDefinite(error)) recorder.failed(call);
        else recorder.unknown(call);
        throw error;
      }
    },
    check() {
      for (const [key, recorder] of recorders.entries()) {
        const { verdict } = checkLinearizability(recorder.history(), casRegisterModel());
        if (verdict === 'violation') return `the history of key ${key} is not linearizable`;
        if (verdict === 'unknown') return `the history of key ${key} is too hard to check`;
      }
      return null;
    },
  };
}
