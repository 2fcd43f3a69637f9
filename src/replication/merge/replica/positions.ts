/**
 * Lets session tokens work with CRDT replicas. A token maps shards to positions. Here each run (one incarnation of a
 * replica) acts as a shard, and its position is the number of its latest write.
 */
import type { VersionVector } from '../../../clock/vector.ts';
import { RETIREMENTS } from '../retired.ts';
import type { MergeStore } from '../store.ts';
import type { ForgottenRuns } from './forgotten-runs.ts';

/** Positions by shard. `isCovered`: another position implies this one. `isLost`: no replica has the required write. */
type Token = Record<string, { epoch: number; index: number; isCovered?: true; isLost?: true }>;

/**
 * The target size limit of a session token. It is under half the size limit of a cookie, because a response also lists
 * the entries that the client can drop from its token.
 */
const MAX_TOKEN_BYTES = 1500;

/**
 * Computes a replica's positions for session tokens. Delivery is causal, so a write implies all writes that its author
 * had seen. When a token gets long, the replica therefore makes an empty write, and omits the runs that this write
 * covers.
 */
export class Positions {
  readonly #store: MergeStore;
  readonly #prefix: string;
  readonly #forgottenRuns: ForgottenRuns;
  readonly #writeEvent: () => void;
  /** The version vector at the last empty write. Runs that have not advanced since are left out of tokens. */
  #coveredVector: VersionVector = {};

  constructor(store: MergeStore, group: string, forgottenRuns: ForgottenRuns, writeEvent: () => void) {
    this.#store = store;
    this.#prefix = `${group}/`;
    this.#forgottenRuns = forgottenRuns;
    this.#writeEvent = writeEvent;
  }

  /**
   * Returns the latest positions for a session token, plus the position of each shard in `shards`.
   *
   * @param needed - the positions that a waiting session requires; those that no replica has are flagged `isLost`
   */
  positionsFor(shards: readonly string[], needed: Readonly<Token>, canWrite: boolean): Token {
    const positions = this.#latestPositions(canWrite);
    const { vector } = this.#store.context;
    for (const shard of shards) {
      if (!shard.startsWith(this.#prefix)) continue;
      const run = shard.slice(this.#prefix.length);
      if (!Object.hasOwn(vector, run)) {
        positions[shard] = { epoch: 0, index: this.#forgottenRuns.has(run) ? Number.MAX_SAFE_INTEGER : 0 };
        continue;
      }
      const position = (positions[shard] ??= { epoch: 0, index: vector[run]!, isCovered: true });
      const index = needed[shard]?.index ?? 0;
      if (index > position.index && this.#forgottenRuns.isLost(run, index)) position.isLost = true;
    }
    return positions;
  }

  /** Whether the shard's run was garbage-collected, so that sessions can drop it from their tokens. */
  isRetired(shard: string): boolean {
    const run = shard.slice(this.#prefix.length);
    return shard.startsWith(this.#prefix) && this.#store.isForgotten(run) && !(run in this.#store.context.vector);
  }

  #latestPositions(canWrite: boolean): Token {
    const { vector } = this.#store.context;
    const positions: Token = {};
    let bytes = 0;
    for (const run in vector) {
      const index = vector[run]!;
      if (index === this.#coveredVector[run] && run !== RETIREMENTS) continue;
      positions[this.#prefix + run] = { epoch: 0, index };
      bytes += `${encodeURIComponent(this.#prefix + run)}=0.${index};`.length;
    }
    if (bytes <= MAX_TOKEN_BYTES || !canWrite) return positions;
    this.#coveredVector = { ...vector };
    this.#writeEvent();
    return this.#latestPositions(false);
  }
}
