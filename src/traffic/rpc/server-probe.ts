import type { Clock } from '../../base/core/clock.ts';
import { isQuorateError } from '../../base/core/errors.ts';
import type { NodeId } from '../../base/core/node-id.ts';
import type { Endpoint } from './endpoint.ts';

/** How long a probe waits for its answer. */
const PROBE_MS = 2000;
/** The least time between two probes of one server. */
const REPEAT_MS = 100;

/**
 * Finds out which nodes have an RPC server, for one call of `ready`. The probe is an empty call: a server of any
 * version rejects it as `malformed` before it counts or reports anything, and a node without a server as `not-served`.
 */
export class ServerProbe {
  readonly answered = new Set<NodeId>();
  /** When each server may be probed again; `Infinity` while a probe is running. */
  readonly #nextAt = new Map<NodeId, number>();
  readonly #endpoint: Endpoint;
  readonly #clock: Clock;
  readonly #onAnswer: () => void;
  readonly #stop = new AbortController();

  constructor(endpoint: Endpoint, clock: Clock, onAnswer: () => void) {
    this.#endpoint = endpoint;
    this.#clock = clock;
    this.#onAnswer = onAnswer;
  }

  async probe(id: NodeId): Promise<void> {
    if (this.#clock.now() < (this.#nextAt.get(id) ?? -Infinity)) return;
    this.#nextAt.set(id, Infinity);
    try {
      await this.#endpoint.requests.request(id, [], { timeoutMs: PROBE_MS, signal: this.#stop.signal });
    } catch (error) {
      if (isQuorateError(error, 'malformed')) this.answered.add(id);
    }
    this.#nextAt.set(id, this.#clock.now() + REPEAT_MS);
    this.#onAnswer();
  }

  /** Cancels the running probes. */
  stop(): void {
    this.#stop.abort();
  }
}
