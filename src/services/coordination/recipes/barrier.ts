import { checkNumber } from '../../../core/options.ts';
import { afterEffects } from '../../../core/outcome.ts';
import { nullOnError } from '../../../engines/client/errors.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { checkName } from '../checks.ts';
import { SessionLostError } from '../errors.ts';
import { internalsOf } from '../internals.ts';
import type { CoordinationStore } from '../store.ts';
import { retryCall, withLockOptions, type LockOptions } from '../waits.ts';
import { runFiniteWait } from './holders.ts';
import { checkOwnerOptions, Queue, type OwnerOptions, type QueuePosition } from './queue.ts';

const REVISION_PATTERN = /^\d{1,24}$/;

/**
 * Makes processes wait for each other. Once `parties` processes have arrived, all of them continue, and later arrivals
 * form the next round. To start together and finish together, wait twice on the same barrier.
 *
 * All waiting processes are woken at once.
 */
export class Barrier {
  readonly #store: CoordinationStore;
  readonly #parties: number;
  readonly #queue: Queue;
  /**
   * The key of the barrier's gate. Its value is a revision: every process that arrived at or before that revision may
   * pass. The key belongs to no session, so it stays after the processes exit.
   */
  readonly #gateKey: string;

  /**
   * @param parties - how many processes must arrive; use the same number in all processes
   * @throws InvalidOptionError
   * @throws QuorateError with code `no-fencing` if the store gives no fencing tokens and `unsafe` is not set
   */
  constructor(store: CoordinationStore, name: string, parties: number, options?: OwnerOptions) {
    this.#store = store;
    this.#parties = checkNumber('parties', parties, { min: 1 });
    this.#queue = new Queue(store, `barriers/${checkName(name)}/`, checkOwnerOptions('Barrier', options));
    this.#gateKey = `${this.#queue.prefix}gate`;
  }

  /**
   * Waits until all parties have arrived. A process that died or gave up stops counting once the store notices.
   *
   * @throws TimeoutError after `timeoutMs`. Its outcome is `unknown` once this process may have arrived, since the
   * others may have counted it and passed
   * @throws SessionLostError when this process was cut off for too long: the other processes may have continued without
   * it
   */
  async wait(options: LockOptions = {}): Promise<void> {
    const store = this.#store;
    const callInfo = { call: 'wait', what: `the barrier ${this.#queue.prefix}`, warner: this.#queue.warner };
    const abandoned = internalsOf(store).abandonedKeys;
    let ownKey: string | undefined;
    const join = async (signal: AbortSignal | undefined): Promise<void> => {
      for (const key of abandoned) {
        // A key that is too long was never written, and must not fail every later wait.
        const deletion = retryCall(store, signal, () => store.delete(key, { signal }));
        await nullOnError('invalid-key', deletion);
        abandoned.delete(key);
      }
      await this.#queue.join((position) => this.#waitAtGate(position), signal, {
        waits: true,
        onKey: (key) => (ownKey = key),
      });
    };
    try {
      await withLockOptions(store, callInfo, options, join);
    } catch (error) {
      if (ownKey === undefined) throw error;
      abandoned.add(ownKey);
      // The other parties may have counted this arrival, and passed.
      throw afterEffects(error !== options.signal?.reason, error);
    }
  }

  /**
   * Waits until the gate admits this process's queue entry (`place`). Opens the gate if enough processes have arrived.
   */
  async #waitAtGate({ place: ticket, signal }: QueuePosition): Promise<void> {
    const store = this.#store;
    for (;;) {
      const { entries } = await retryCall(store, signal, () => store.list(this.#queue.prefix, { signal }));
      if (!entries.some(({ key }) => key === ticket.key)) throw new SessionLostError('the engine has ended it');
      const gate = entries.find(({ key }) => key === this.#gateKey);
      const gateRevision = gate !== undefined && REVISION_PATTERN.test(gate.text) ? BigInt(gate.text) : 0n;
      if (ticket.token <= gateRevision) break;
      const arrivals = entries.filter((entry) => entry !== gate && entry.revision > gateRevision);
      const lastArrival = arrivals.map(({ revision }) => revision).sort((a, b) => (a < b ? -1 : 1))[this.#parties - 1];
      const knownRevision = gate?.revision ?? 0n;
      if (lastArrival === undefined)
        await runFiniteWait(() => untilChanged(store, this.#gateKey, knownRevision, { signal }));
      else await this.#openGate(lastArrival, knownRevision, signal);
    }
    void ticket.release();
  }

  /** Lets all arrivals up to a revision pass, unless another process has moved the gate first. */
  async #openGate(lastArrival: bigint, ifRevision: bigint, signal: AbortSignal): Promise<void> {
    const put = (): Promise<bigint> => this.#store.put(this.#gateKey, `${lastArrival}`, { ifRevision, signal });
    await nullOnError('conflict', retryCall(this.#store, signal, put));
  }
}

/** Waits until a key's revision differs from `knownRevision`, where `0n` means that the key does not exist. */
async function untilChanged(
  store: CoordinationStore,
  key: string,
  knownRevision: bigint,
  options: CallOptions,
): Promise<void> {
  for await (const event of store.watch(key, options)) {
    if (event.type !== 'resync') return;
    if ((event.entries.find((entry) => entry.key === key)?.revision ?? 0n) !== knownRevision) return;
  }
}
