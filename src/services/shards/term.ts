import { isQuorateError } from '../../base/core/errors.js';
import type { LogOptions } from '../../base/core/report.js';
import { backOffMs, WakeablePause, withLimit } from '../../base/waiting/index.js';
import { randomOf, unlessAway } from '../coordination/background.js';
import { notHeldError } from '../coordination/errors.js';
import type { Session } from '../coordination/session.js';
import type { CoordinationStore } from '../coordination/store.js';
import { isFollowed } from '../coordination/watches.js';
import { Failures } from './failures.js';
import { Holding, type HoldingRules } from './holding.js';
import { prefixOf, requireLayout, type Layout, type ShardView, type Tenure } from './layout.js';
import { planPreferred } from './plan.js';

/** The settings shared by all terms of a member. */
export interface TermRules extends Omit<HoldingRules, 'failed'>, Layout {
  readonly store: CoordinationStore;
  readonly view: ShardView;
  /** When `joinDelayMs` ends, by the clock. */
  readonly waitsUntil?: number;
  /** As in `Preferences`. */
  readonly spreads?: boolean;
  /** Called when the view or the owned shards may have changed. */
  readonly changed: () => void;
  readonly logging?: LogOptions;
}

/**
 * Keeps the view up to date, and calls `changed` after each change.
 *
 * @throws the reason of the signal; QuorateError with code `layout-differs`
 */
export async function followStore(rules: TermRules, signal: AbortSignal, changed: () => void): Promise<void> {
  const { store, name, view, report } = rules;
  for await (const event of store.watch(prefixOf(name), { signal, onError: report })) {
    view.apply(event);
    if (isFollowed(event)) continue;
    requireLayout(rules, view.layout);
    changed();
  }
}

type Write = (signal: AbortSignal) => Promise<unknown>;

/** How many keys are written at once. */
const MAX_WRITES = 32;

const WRITE_WITHIN_MS = 5000;
const BACK_OFF = { backoffMs: 50, maxBackoffMs: 2000 };

/**
 * Membership in a shard set for the lifetime of one session. It is a reconciliation loop that acts only on the watched
 * view, so a write whose answer is lost needs no special handling.
 */
export class Term {
  readonly tenure: Tenure;
  readonly holdings = new Map<number, Holding>();
  readonly #rules: TermRules;
  readonly #session: Session;
  readonly #prefix: string;
  readonly #pause: WakeablePause;
  /** The last token that was used or released for each shard. Its key may be gone although the view still shows it. */
  readonly #spentTokens = new Map<number, bigint>();
  readonly #failures: Failures;
  #isLeaving = false;

  constructor(rules: TermRules, session: Session, tenure: Tenure) {
    this.#rules = rules;
    this.#session = session;
    this.tenure = tenure;
    this.#prefix = prefixOf(rules.name);
    this.#pause = new WakeablePause(rules.clock);
    this.#failures = new Failures(rules.clock);
  }

  /** Acquires and releases shards until the session ends. @throws the error that ends the watch */
  async run(): Promise<void> {
    const { signal } = this.#session;
    let steering: Promise<void> | undefined;
    try {
      await followStore(this.#rules, signal, () => {
        this.#dropLost();
        if (steering === undefined) steering = this.#steer();
        else this.#pause.wake();
        this.#rules.changed();
      });
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      await this.#session.close();
      this.#rules.changed();
      await Promise.all([steering, ...Array.from(this.holdings.values(), ({ ended }) => ended)]);
    }
  }

  /** Hands each shard over as soon as its work has ended, and then ends the session. */
  async leave(): Promise<void> {
    await this.drain();
    await this.#session.close();
  }

  /** Ends the work on all shards, and takes no more. */
  async drain(): Promise<void> {
    this.#isLeaving = true;
    this.#pause.wake();
    await Promise.all(Array.from(this.holdings.values(), (holding) => (holding.release(), holding.ended)));
  }

  /** Counts a failure of the work on a shard. */
  failed(shard: number): void {
    this.#failures.add(shard);
    this.#pause.wake();
  }

  /** Stops work on shards whose key was deleted by an operator, or lost in a failover. */
  #dropLost(): void {
    for (const [shard, holding] of this.holdings) {
      const owner = this.#rules.view.owners.get(shard);
      if (owner?.token !== holding.owned.token || owner.term !== this.tenure.term)
        holding.lose(notHeldError(holding.owned));
    }
  }

  async #steer(): Promise<void> {
    const { store, clock, report } = this.#rules;
    const { signal } = this.#session;
    const limit = { clock, signal, timeoutMs: WRITE_WITHIN_MS, what: store.engine, letsProcessEnd: true };
    const failed = (error: unknown): void => {
      if (!signal.aborted && !isQuorateError(error, 'conflict')) unlessAway(report)(error);
    };
    for (let rounds = 1; !signal.aborted; rounds++) {
      const unchangedMs = Math.min(this.#failures.leftMs, this.#delayLeftMs() || Infinity);
      const writes = this.#follow().slice(0, MAX_WRITES);
      if (writes.length === 0) rounds = 0;
      await Promise.all(writes.map((write) => withLimit(limit, write).catch(failed)));
      await this.#pause.wait(rounds === 0 ? unchangedMs : backOffMs(BACK_OFF, rounds, randomOf(store)), signal);
    }
  }

  /** Starts and stops work to match the plan, and returns the store writes that are still needed. */
  #follow(): Write[] {
    const { count, view, changed } = this.#rules;
    const { term } = this.tenure;
    const writes = this.#steerMember();
    const owners = Array.from({ length: count }, (_, shard) => view.owners.get(shard)?.term);
    for (const [shard, planned] of planPreferred(owners, [...view.members.values()]).entries()) {
      const write = this.#steerShard(shard, planned === term && !this.#isLeaving);
      if (write !== undefined) writes.push(write);
    }
    changed();
    return writes;
  }

  #delayLeftMs(): number {
    const { clock, waitsUntil = -Infinity } = this.#rules;
    return Math.max(0, waitsUntil - clock.now());
  }

  #steerMember(): Write[] {
    const { view, spreads = false } = this.#rules;
    const key = `members/${this.tenure.term}`;
    const stored = view.members.get(this.tenure.term);
    if (this.#isLeaving) return stored === undefined ? [] : [this.#delete(key)];
    const prefers = { declines: this.#failures.declined(), waits: this.#delayLeftMs() > 0, spreads };
    if (JSON.stringify(prefers) === JSON.stringify(stored?.prefers)) return [];
    return [this.#put(key, { ...this.tenure, prefers }, stored?.revision)];
  }

  #steerShard(shard: number, isDue: boolean): Write | undefined {
    const [owner, holding] = [this.#rules.view.owners.get(shard), this.holdings.get(shard)];
    if (holding !== undefined) return void (isDue || holding.release());
    if (owner === undefined) return isDue ? this.#put(`owners/${shard}`, this.tenure) : undefined;
    if (owner.term !== this.tenure.term) return undefined;
    const isFresh = this.#spentTokens.get(shard) !== owner.token;
    this.#spentTokens.set(shard, owner.token);
    if (isDue && isFresh) return void this.#hold(shard, owner.token);
    return this.#delete(`owners/${shard}`, { ifRevision: owner.token });
  }

  #put(key: string, tenure: Tenure, ifRevision = 0n): Write {
    const conditions = { session: this.#session, ifRevision };
    return (signal) => this.#rules.store.put(this.#prefix + key, JSON.stringify(tenure), { ...conditions, signal });
  }

  #delete(key: string, conditions?: { readonly ifRevision: bigint }): Write {
    return (signal) => this.#rules.store.delete(this.#prefix + key, { ...conditions, signal });
  }

  #hold(shard: number, token: bigint): void {
    const rules = { ...this.#rules, failed: () => this.failed(shard) };
    const holding = new Holding({ shard, token, key: `${this.#prefix}owners/${shard}` }, this.#session, rules);
    this.holdings.set(shard, holding);
    void holding.ended.then(() => {
      this.holdings.delete(shard);
      this.#pause.wake();
    });
  }
}
