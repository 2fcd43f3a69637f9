import type { NodeId } from '../../../core/node-id.ts';
import { existedAtJoin } from '../../../host/consensus/joining.ts';
import { memberIdsIn } from '../configuration.ts';
import type { Configuration } from '../entry.ts';
import { termAt } from '../log.ts';
import { configurationAt, type ConfigurationAt, type LeaderLogState } from '../state.ts';

/** Decides when a node emits `removed`. */
export class RemovalWatch {
  readonly #id: NodeId;
  readonly #state: LeaderLogState;
  readonly #emit: () => void;
  /** Whether this server is in the last applied configuration, which may be the snapshot's configuration. */
  #isMember: boolean;
  /** Whether `removed` was emitted, and this server has not been added again since. */
  #isRemoved = false;

  constructor(id: NodeId, state: LeaderLogState, emit: () => void) {
    this.#id = id;
    this.#state = state;
    this.#emit = emit;
    this.#isMember = this.#isIn(configurationAt(state, state.lastApplied));
  }

  get isRemoved(): boolean {
    return this.#isRemoved;
  }

  /** Reports an applied configuration. A removal is obsolete if a `later` configuration adds this server again. */
  applied(index: number, configuration: Configuration, later: readonly ConfigurationAt[]): void {
    const isMember = this.#isIn(configuration);
    const removed = this.#isMember && !isMember && !later.some((item) => this.#isIn(item.configuration));
    this.#isMember = isMember;
    if (isMember) this.#isRemoved = false;
    if (removed && !this.#isAboutFormerMember(index)) this.emitOnce();
  }

  /** Emits `removed` once, although the log and other members may each report the removal several times. */
  emitOnce(): void {
    if (this.#isRemoved) return;
    this.#isRemoved = true;
    this.#emit();
  }

  #isIn(configuration: Configuration): boolean {
    return memberIdsIn(configuration).includes(this.#id);
  }

  /**
   * Whether the configuration at `index` predates this server's joining, and so removed a former member with the same
   * id.
   */
  #isAboutFormerMember(index: number): boolean {
    const term = termAt(this.#state.log, index) ?? this.#state.currentTerm;
    return existedAtJoin(this.#state, this.#id, { term, index });
  }
}
