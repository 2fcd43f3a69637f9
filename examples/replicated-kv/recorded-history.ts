import { hashKey32 } from 'quorate/hashing';
import {
  checkLinearizability,
  HistoryRecorder,
  keyValueModel,
  renderTimeline,
  type HistoryOperation,
  type KeyValueInput,
  type KeyValueOutput,
} from 'quorate/testing';
import type { Call, History, Return } from './history.ts';
import type { Json } from './kv-state-machine.ts';

/** The approximate limit on calls kept in memory: a few hundred megabytes. */
const MAX_CALLS = 1_000_000;

/** The result of the linearizability check. */
export interface Consistency {
  /** `null` when the checker's budget ran out before it could decide. */
  readonly linearizable: boolean | null;
  /** How many operations were checked. */
  readonly checked: number;
  /** The key that violates linearizability, and an HTML timeline of the violation. */
  readonly violation: { readonly key: string; readonly page: string } | null;
}

/**
 * Records calls in memory for the final check, and forwards them to another history. Very long runs keep only a sample
 * of the keys, each with its complete history, so the check stays sound.
 */
export class RecordedHistory implements History {
  readonly #recorder = new HistoryRecorder<KeyValueInput, KeyValueOutput>({
    clock: performance,
    maxOperations: 3 * MAX_CALLS,
  });
  readonly #next: History;
  readonly #sampleEvery: number;
  /**
   * Maps the ids of pending calls to the recorder's ids. `null` when every call is kept: the recorder's id is then
   * `id - 1`, which avoids a costly lookup.
   */
  readonly #pendingIds: Map<number, number> | null;
  /** Caches values as JSON strings, which are fast to compare and are stored only once. */
  readonly #jsonCache = new WeakMap<object, string>();
  #lastId = 0;

  /** @param expectedCalls - about how many calls there will be */
  constructor(next: History, expectedCalls: number) {
    this.#next = next;
    this.#sampleEvery = Math.ceil(expectedCalls / MAX_CALLS);
    this.#pendingIds = this.#sampleEvery === 1 ? null : new Map();
  }

  call(call: Call): number {
    const id = ++this.#lastId;
    this.#next.call(call);
    if (!this.#isKept(call.key)) return id;
    const recorded = this.#recorder.call(processOf(call), this.#inputOf(call));
    this.#pendingIds?.set(id, recorded);
    return id;
  }

  returned(id: number, result: Return): void {
    this.#next.returned(id, result);
    const recorded = this.#pendingIds === null ? id - 1 : this.#pendingIds.get(id);
    if (recorded === undefined) return;
    this.#pendingIds?.delete(id);
    if (result.outcome !== 'ok') return this.#recorder[result.outcome](recorded);
    const { found, value = null } = result;
    this.#recorder.ok(recorded, found === undefined ? undefined : { found, value: this.#toJson(value) });
  }

  close(): void {
    this.#next.close();
  }

  /** Checks the recorded history for linearizability. */
  check(): Consistency {
    const history = this.#recorder.history();
    const result = checkLinearizability(history, keyValueModel());
    const checked = history.length;
    if (result.verdict !== 'violation')
      return { linearizable: result.verdict === 'ok' || null, checked, violation: null };
    const page = renderTimeline(history, result, { describe });
    return { linearizable: false, checked, violation: { key: result.partition, page } };
  }

  /** Samples workload keys by hash. The few contended keys, which contain no `#`, are always kept. */
  #isKept(key: string): boolean {
    return this.#sampleEvery === 1 || !key.includes('#') || hashKey32(key) % this.#sampleEvery === 0;
  }

  #inputOf(call: Call): KeyValueInput {
    const { op, key } = call;
    return op === 'put' ? { op, key, value: this.#toJson(call.value) } : { op, key };
  }

  #toJson(value: Json): string {
    if (typeof value !== 'object' || value === null) return JSON.stringify(value);
    let text = this.#jsonCache.get(value);
    if (text === undefined) this.#jsonCache.set(value, (text = JSON.stringify(value)));
    return text;
  }
}

/** Attributes a read of a replica's local data to that replica. */
function processOf(call: Call): number | string {
  return call.op === 'get' && call.replica !== undefined ? call.replica : call.process;
}

function describe({ input, outcome, ...rest }: HistoryOperation<KeyValueInput, KeyValueOutput>): string {
  if (input.op === 'put') return `put ${String(input.value)}`;
  const output = outcome === 'ok' ? (rest as { readonly output: KeyValueOutput }).output : undefined;
  if (output === undefined) return 'get';
  return output.found ? `get → ${String(output.value)}` : 'get → nothing';
}
