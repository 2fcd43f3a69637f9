/**
 * Hinted handoff: while a member is down, another member keeps its writes as hints, and delivers them when it is back.
 */
import { copyData } from '../core/copy-data.ts';
import { OverloadedError } from '../core/errors.ts';
import type { NodeId } from '../core/node-id.ts';
import { checkNumber, checkOptionKeys } from '../core/options.ts';
import { asOneCall } from '../core/outcome.ts';
import { throwIfFailure } from '../core/response.ts';
import { checkSignal } from '../core/waiting/index.ts';

/** A value that is kept for its home, the member that should have stored it. Plain data. */
export type Hint<Value> = readonly [home: NodeId, value: Value];

/** Options of {@link Hints}. */
export interface HintsOptions<Value> {
  /** How many hints to keep in total. @defaultValue 10,000, or `maxHintsPerMember` if that is more */
  readonly maxHints?: number;
  /**
   * How many hints to keep for one member.
   *
   * @defaultValue half of `maxHints`, so that a member that stays down leaves capacity for other members' hints
   */
  readonly maxHintsPerMember?: number;
  /** Hints to restore: the result of `entries()` before a restart. @defaultValue none */
  readonly entries?: Iterable<Hint<Value>>;
}

/** The current number of {@link Hints}. */
export interface HintsStatus {
  /** The total number of hints. */
  readonly hints: number;
  /** The number of hints kept for each member. Members without hints are omitted. */
  readonly perMember: ReadonlyMap<NodeId, number>;
}

/**
 * Keeps the writes that a fallback accepted for other members (their homes), until those members are back (hinted
 * handoff; Dynamo 2007, section 4.6). Hints are only in memory. To keep them across a restart, store `entries()` before
 * you acknowledge the write. If a home was down for long or had too many hints, compare its data with the other
 * replicas.
 */
export class Hints<Value> {
  readonly #maxHints: number;
  readonly #maxPerMember: number;
  readonly #values = new Map<NodeId, Fifo<Value>>();
  readonly #handingOff = new Set<NodeId>();
  #count = 0;

  /** @throws InvalidOptionError; OverloadedError when there are more entries than the limits allow */
  constructor(options: HintsOptions<Value> = {}) {
    const perMemberLimit = checkNumber('maxHintsPerMember', options.maxHintsPerMember ?? 1, {
      min: 1,
    });
    this.#maxHints = checkNumber('maxHints', options.maxHints ?? Math.max(10_000, perMemberLimit), { min: 1 });
    checkOptionKeys('Hints', options, 'maxHints maxHintsPerMember entries');
    this.#maxPerMember = options.maxHintsPerMember ?? Math.ceil(this.#maxHints / 2);
    for (const [home, value] of options.entries ?? []) this.add(home, value);
  }

  /**
   * Keeps a value for `home`, the member that should have stored it.
   *
   * @throws OverloadedError if `maxHints` or `maxHintsPerMember` is reached; the value is then not kept
   */
  add(home: NodeId, value: Value): void {
    const values = this.#values.get(home) ?? new Fifo<Value>();
    if (this.#count >= this.#maxHints) throw new OverloadedError('the number of hints', this.#maxHints);
    if (values.length >= this.#maxPerMember)
      throw new OverloadedError(`the number of hints for ${home}`, this.#maxPerMember);
    this.#values.set(home, values);
    values.push(copyData(value));
    this.#count++;
  }

  /**
   * Delivers the values that were kept for the member `home`, in order. Each is removed only after its delivery
   * resolves, so it may be delivered twice after a crash. Stops at the first delivery that rejects, and keeps the rest.
   *
   * @returns how many values were delivered
   * @throws the error that `deliver` throws or returns; QuorateError with code `not-received` if it returns a `Response`
   * that is not `ok`
   * @throws OverloadedError when another hand-off to this home is running
   * @throws `signal.reason` if the signal aborts. A running delivery ends first, so pass the signal on in `deliver`
   */
  async handOff(
    home: NodeId,
    deliver: (value: Value, signal: AbortSignal | undefined) => PromiseLike<unknown>,
    options: { readonly signal?: AbortSignal } = {},
  ): Promise<number> {
    const { signal } = checkOptionKeys('handOff', options, 'signal');
    if (this.#handingOff.has(home)) throw new OverloadedError(`the number of hand-offs to ${home}`, 1);
    const values = this.#values.get(home) ?? new Fifo<Value>();
    this.#handingOff.add(home);
    try {
      let delivered = 0;
      await asOneCall(signal, async (write) => {
        for (; values.length > 0; delivered++) {
          checkSignal(signal);
          const delivery = Promise.resolve(deliver(values.first, signal));
          await write(delivery.then((answer) => throwIfFailure('deliver', answer)));
          values.removeFirst();
          this.#count--;
        }
      });
      this.#values.delete(home);
      return delivered;
    } finally {
      this.#handingOff.delete(home);
    }
  }

  /** All hints as plain data, for the option `entries`. */
  entries(): Hint<Value>[] {
    return [...this.#values].flatMap(([home, values]) =>
      values.toArray().map((value): Hint<Value> => [home, copyData(value)]),
    );
  }

  /** How many hints there are. */
  status(): HintsStatus {
    const perMember = new Map([...this.#values].map(([home, values]) => [home, values.length]));
    return { hints: this.#count, perMember };
  }
}

/** A queue with amortized O(1) removal. `Array.shift` is O(n) for large arrays. */
export class Fifo<Value> {
  readonly #values: (Value | undefined)[] = [];
  #start = 0;

  get length(): number {
    return this.#values.length - this.#start;
  }

  /** The oldest value. The queue must not be empty. */
  get first(): Value {
    return this.#values[this.#start]!;
  }

  push(value: Value): void {
    this.#values.push(value);
  }

  removeFirst(): void {
    this.#values[this.#start++] = undefined; // release it for garbage collection
    if (2 * this.#start < this.#values.length) return;
    this.#values.splice(0, this.#start);
    this.#start = 0;
  }

  toArray(): Value[] {
    return this.#values.slice(this.#start) as Value[];
  }
}
