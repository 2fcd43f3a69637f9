import { ClosedError, InvalidOptionError, isQuorateError } from '../../base/core/errors.js';
import { checkFunction, checkNumber, checkOptionKeys, checkOptions } from '../../base/core/options.js';
import type { ReportOptions } from '../../base/core/report.js';
import { systemLabel } from '../../base/core/system.js';
import { checkSignal, pauseInBackground, retryForever, whileHeld, withLimit } from '../../base/waiting/index.js';
import type { CallOptions } from '../../io/requests/call-options.js';
import { randomOf, reporterOf } from '../coordination/background.js';
import { requireFencing } from '../coordination/checks.js';
import { checkTtl } from '../coordination/session.js';
import type { CoordinationStore } from '../coordination/store.js';
import { inBackground, retryCall } from '../coordination/waits.js';
import { checkLabel } from '../link/texts.js';
import type { OwnedShard } from './holding.js';
import { agreeOnLayout, prefixOf, shardOf, type ShardMember, type ShardOwner } from './layout.js';
import { Term, type TermRules } from './term.js';

/** Options of {@link openShards}. */
export interface ShardsOptions extends ReportOptions, CallOptions {
  /** Processes with the same name share the shards. */
  readonly name: string;
  /** How many shards there are, up to 1,024. It cannot change. Ten for each process that you expect spread well. */
  readonly count: number;
  /**
   * Does the work of a shard. It should return soon after `releasing` aborts. If it returns earlier, the shard stays here. If it throws,
   * that is reported and the shard is given up, and taken anew.
   *
   * @defaultValue nothing
   */
  readonly run?: (shard: OwnedShard) => unknown;
  /** What others see as the owner. @defaultValue a random text */
  readonly id?: string;
  /** Where calls reach this process. @defaultValue none */
  readonly address?: string;
  /** How long the shards stay with a process that died, in milliseconds. @defaultValue 15000 */
  readonly ttlMs?: number;
  /** How long a shard that moves waits for `run` to return, in milliseconds. @defaultValue 8000 */
  readonly drainMs?: number;
  /** Accepts a store without fencing tokens, where a shard may have two owners after a failover. @defaultValue `false` */
  readonly unsafe?: boolean;
}

/** Who has the shards, as far as this process knows. */
export interface ShardsStatus {
  readonly members: readonly ShardMember[];
  /** By shard; `null` for one that is free. */
  readonly owners: readonly (ShardOwner | null)[];
  /** The shards of this process. */
  readonly owned: readonly number[];
}

export const MAX_SHARDS = 1024;
const OPEN_WITHIN_MS = 30_000;

/** The pause between two sessions, in milliseconds. */
const REST_MS = 100;

/**
 * Spreads a fixed number of shards evenly over the processes that are alive. A shard has at most one owner, and the old one stops before
 * the new one starts. Resolves before this process has any. Keeps the process alive until it is closed.
 *
 * @throws QuorateError with code `layout-differs` or `no-fencing`; TimeoutError; InvalidOptionError
 */
export async function openShards(store: CoordinationStore, options: ShardsOptions): Promise<Shards> {
  if (typeof (store as Partial<CoordinationStore> | undefined)?.openSession !== 'function')
    throw new InvalidOptionError('store', store, 'a CoordinationStore');
  const keys = 'name count run id address ttlMs drainMs unsafe signal onError log';
  checkOptionKeys('openShards', checkOptions('options', options, 'an object with name and count'), keys);
  requireFencing(store, options.unsafe === true);
  const { name, run = () => {}, drainMs = 8000, id = labelOf(store), address } = options;
  const { clock } = store;
  prefixOf(name);
  const rules = {
    ...{ store, clock, name },
    count: checkNumber('count', options.count, { min: 1, max: MAX_SHARDS }),
    run: checkFunction('run', run),
    drainMs: checkNumber('drainMs', drainMs, { min: 0, max: Infinity, integer: false }),
    report: reporterOf(store, options, `the shards ${name} have trouble`),
  };
  const member = { id: checkLabel('id', id), address: address === undefined ? null : checkLabel('address', address) };
  const ttlMs = checkTtl(options);
  const limit = { clock, signal: checkSignal(options.signal), timeoutMs: OPEN_WITHIN_MS, what: store.engine };
  await withLimit(limit, (signal) => retryCall(store, signal, () => agreeOnLayout(store, rules, { signal })));
  return new Shards(rules, member, ttlMs);
}

/** A text that no process has had. */
export function labelOf(store: CoordinationStore): string {
  const random = randomOf(store);
  return random === undefined ? systemLabel().slice(0, 20) : Math.floor(random() * 2 ** 52).toString(36);
}

/** This process as one of the owners of some shards. Made by {@link openShards}. */
export class Shards implements AsyncDisposable {
  readonly #rules: TermRules;
  readonly #closing = new AbortController();
  readonly #running: Promise<void>;
  #term: Term | undefined;

  /** @internal */
  constructor(rules: Omit<TermRules, 'changed'>, member: ShardMember, ttlMs: number) {
    this.#rules = { ...rules, changed: () => {} };
    this.#running = whileHeld(rules.clock, this.#run(member, ttlMs));
  }

  /** The shard of a key. */
  shardOf(key: string): number {
    return shardOf(key, this.#rules.count);
  }

  /** A shard, if this process owns it and is not handing it over. */
  owned(shard: number): OwnedShard | undefined {
    const owned = this.#term?.holdings.get(shard)?.owned;
    return owned?.releasing.aborted === false ? owned : undefined;
  }

  /** What this process last heard from the store. */
  status(): ShardsStatus {
    const { view, holdings } = this.#term ?? {};
    const ownerOf = (_: unknown, shard: number): ShardOwner | null => {
      const owner = view?.owners.get(shard);
      return owner === undefined ? null : { id: owner.id, address: owner.address, token: owner.token };
    };
    return {
      members: Array.from(view?.members.values() ?? [], ({ id, address }) => ({ id, address })),
      owners: Array.from({ length: this.#rules.count }, ownerOf),
      owned: [...(holdings?.keys() ?? [])].filter((shard) => this.owned(shard)).sort((a, b) => a - b),
    };
  }

  /** Hands all shards over, each when its `run` has returned or after `drainMs`. Twice is harmless. */
  async close(): Promise<void> {
    this.#closing.abort(new ClosedError(`the shards ${this.#rules.name}`));
    await this.#term?.leave();
    await this.#running;
  }

  /** The same as {@link Shards.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #run(member: ShardMember, ttlMs: number): Promise<void> {
    const { store, clock, report } = this.#rules;
    const { signal } = this.#closing;
    const serve = async (): Promise<void> => {
      await agreeOnLayout(store, this.#rules, { signal }); // the store may have lost its data
      const session = await store.openSession({ ttlMs, signal, onError: report });
      if (signal.aborted) return session.close();
      this.#term = new Term(this.#rules, session, { ...member, term: labelOf(store) });
      await this.#term.run().finally(() => (this.#term = undefined));
    };
    try {
      while (!signal.aborted) {
        await retryForever(inBackground(store, signal), serve, report);
        await pauseInBackground(clock, REST_MS, signal);
      }
    } catch (error) {
      if (!signal.aborted && !isQuorateError(error, 'closed')) report(error);
    }
  }
}
