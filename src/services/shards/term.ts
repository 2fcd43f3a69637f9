import { isQuorateError } from '../../base/core/errors.js';
import { backOffMs, WakeablePause, withLimit } from '../../base/waiting/index.js';
import { randomOf, unlessAway } from '../coordination/background.js';
import { notHeldError } from '../coordination/errors.js';
import type { Session } from '../coordination/session.js';
import type { CoordinationStore } from '../coordination/store.js';
import { Holding, type HoldingRules } from './holding.js';
import { prefixOf, ShardView, type Tenure } from './layout.js';
import { plan } from './plan.js';

/** What all terms of a member share. */
export interface TermRules extends HoldingRules {
  readonly store: CoordinationStore;
  readonly name: string;
  readonly count: number;
  /** Called when owners have changed. */
  readonly changed: () => void;
}

/** How many keys are written at once. */
const MAX_WRITES = 32;

const WRITE_WITHIN_MS = 5000;
const BACK_OFF = { backoffMs: 50, maxBackoffMs: 2000 };

/**
 * A member for as long as one session lives. It acts only on what its watch shows, again and again, so a write whose answer is lost
 * needs no care of its own.
 */
export class Term {
  readonly view: ShardView;
  readonly holdings = new Map<number, Holding>();
  readonly #rules: TermRules;
  readonly #session: Session;
  readonly #tenure: Tenure;
  readonly #prefix: string;
  readonly #pause: WakeablePause;
  /** The token under which each shard was held last. */
  readonly #lastTokens = new Map<number, bigint>();
  #isLeaving = false;

  constructor(rules: TermRules, session: Session, tenure: Tenure) {
    this.#rules = rules;
    this.#session = session;
    this.#tenure = tenure;
    this.#prefix = prefixOf(rules.name);
    this.#pause = new WakeablePause(rules.clock);
    this.view = new ShardView(rules.name);
  }

  /** Whether the others know of it. */
  get hasJoined(): boolean {
    return this.view.members.has(this.#tenure.term);
  }

  /** Takes and gives shards until the session ends. @throws what ends the watch */
  async run(): Promise<void> {
    const { store, report, changed } = this.#rules;
    const { signal } = this.#session;
    let steering: Promise<void> | undefined;
    try {
      for await (const event of store.watch(this.#prefix, { signal, onError: report })) {
        this.view.apply(event);
        this.#dropLost();
        steering ??= this.#steer();
        this.#pause.wake();
        changed();
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      await this.#session.close();
      await Promise.all([steering, ...Array.from(this.holdings.values(), ({ ended }) => ended)]);
    }
  }

  /** Hands each shard over as soon as its work has ended, and then ends the session. */
  async leave(): Promise<void> {
    this.#isLeaving = true;
    this.#pause.wake();
    await Promise.all(Array.from(this.holdings.values(), (holding) => (holding.release(), holding.ended)));
    await this.#session.close();
  }

  /** An operator has deleted a key, or a failover has lost it. */
  #dropLost(): void {
    for (const [shard, holding] of this.holdings) {
      const owner = this.view.owners.get(shard);
      if (owner?.token !== holding.owned.token || owner.term !== this.#tenure.term)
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
      const writes = this.#follow().slice(0, MAX_WRITES);
      if (writes.length === 0) rounds = 0;
      await Promise.all(writes.map((write) => withLimit(limit, write).catch(failed)));
      await this.#pause.wait(rounds === 0 ? Infinity : backOffMs(BACK_OFF, rounds, randomOf(store)), signal);
    }
  }

  /** Starts and stops work as the view demands, and says which writes are missing. */
  #follow(): ((signal: AbortSignal) => Promise<unknown>)[] {
    const { store, count, changed } = this.#rules;
    const { term } = this.#tenure;
    const create = (key: string) => (signal: AbortSignal) =>
      store.put(this.#prefix + key, JSON.stringify(this.#tenure), { session: this.#session, ifRevision: 0n, signal });
    const writes = [];
    if (!this.hasJoined && !this.#isLeaving) writes.push(create(`members/${term}`));
    if (this.hasJoined && this.#isLeaving)
      writes.push((signal: AbortSignal) => store.delete(`${this.#prefix}members/${term}`, { signal }));
    const owners = Array.from({ length: count }, (_, shard) => this.view.owners.get(shard)?.term);
    for (const [shard, planned] of plan(owners, [...this.view.members.keys()]).entries()) {
      const isDue = planned === term && !this.#isLeaving;
      const [owner, holding] = [this.view.owners.get(shard), this.holdings.get(shard)];
      const key = `owners/${shard}`;
      if (holding !== undefined) {
        if (!isDue) holding.release();
      } else if (owner === undefined) {
        if (isDue) writes.push(create(key));
      } else if (owner.term === term) {
        if (isDue && this.#lastTokens.get(shard) !== owner.token) this.#hold(shard, owner.token);
        else
          writes.push((signal: AbortSignal) => store.delete(this.#prefix + key, { ifRevision: owner.token, signal }));
      }
    }
    changed();
    return writes;
  }

  #hold(shard: number, token: bigint): void {
    const holding = new Holding({ shard, token, key: `${this.#prefix}owners/${shard}` }, this.#session, this.#rules);
    this.holdings.set(shard, holding);
    this.#lastTokens.set(shard, token);
    void holding.ended.then(() => {
      this.holdings.delete(shard);
      this.#pause.wake();
    });
  }
}
