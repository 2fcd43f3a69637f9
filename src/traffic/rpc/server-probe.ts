import type { Clock } from '../../core/clock.ts';
import { isQuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { sleep } from '../../core/waiting/index.ts';
import type { Endpoint } from './endpoint.ts';

/** How long a probe waits for its answer. */
const PROBE_MS = 2000;
/** The least time between two probes of one server. */
const REPEAT_MS = 100;

/**
 * Whether a node has an RPC server. The probe is an empty call: a server rejects it as `malformed` before it counts or
 * reports anything, and a node without a server as `not-served`.
 */
function hasServer({ requests }: Endpoint, id: NodeId, signal: AbortSignal): Promise<boolean> {
  return requests.request(id, [], { timeoutMs: PROBE_MS, signal }).then(
    () => false,
    (error: unknown) => isQuorateError(error, 'malformed'),
  );
}

/** Finds out which nodes have an RPC server. */
export class ServerProbe {
  readonly answered = new Set<NodeId>();
  /** When each server may be probed again; `Infinity` while a probe is running. */
  readonly #nextAt = new Map<NodeId, number>();
  readonly #endpoint: Endpoint;
  readonly #clock: Clock;
  readonly #onAnswer: () => void;
  readonly #stop = new AbortController();

  constructor(endpoint: Endpoint, clock: Clock, onAnswer = (): void => {}) {
    this.#endpoint = endpoint;
    this.#clock = clock;
    this.#onAnswer = onAnswer;
  }

  async probe(id: NodeId): Promise<void> {
    if (this.#clock.now() < (this.#nextAt.get(id) ?? -Infinity)) return;
    this.#nextAt.set(id, Infinity);
    if (await hasServer(this.#endpoint, id, this.#stop.signal)) this.answered.add(id);
    this.#nextAt.set(id, this.#clock.now() + REPEAT_MS);
    this.#onAnswer();
  }

  /** Probes a node while `isWanted` holds, and returns whether it has answered. */
  async repeat(id: NodeId, isWanted: () => boolean): Promise<boolean> {
    const { signal } = this.#stop;
    while (!signal.aborted && isWanted()) {
      if (await hasServer(this.#endpoint, id, signal)) return true;
      await sleep(this.#clock, REPEAT_MS, signal).catch(() => {});
    }
    return false;
  }

  /** Cancels the running probes. */
  stop(): void {
    this.#stop.abort();
  }
}
