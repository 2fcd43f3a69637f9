import { isQuorateError, QuorateError } from '../../core/errors.ts';
import { applyRedirect } from '../../host/driver/member-addresses.ts';
import type { Member } from '../../host/driver/members.ts';
import { seeRecoveryGuide } from '../../host/log/log-errors.ts';
import { membersIn } from '../../raft/leader-log/configuration.ts';
import { currentConfiguration } from '../../raft/leader-log/state.ts';
import type { Settings } from './node-options.ts';
import { MAX_ENDS, type EpochRecord } from './record.ts';
import type { PrimaryBackupState } from './state.ts';

/**
 * How many election timeouts a possible clone waits for a running primary to react (see {@link CloneCheck}). A primary
 * reads the record once per timeout.
 */
const WAIT_TIMEOUTS = 3;

/** The store and timer operations that {@link CloneCheck} uses. */
interface RecordOperations {
  read(): Promise<{ readonly record: EpochRecord | null }>;
  /** Resolves with the new revision. */
  write(record: EpochRecord, ifRevision: bigint): Promise<bigint>;
  pause(ms: number): Promise<void>;
}

/**
 * Keeps a clone of a running cluster from taking over the original's epoch record in the store.
 *
 * A member whose address differs from the address in its log was either moved or copied. Only if it was copied is the
 * original primary still running. So before the member claims an epoch, it marks the record and waits. A running
 * primary restores its record, which makes the claim fail.
 */
export class CloneCheck {
  /**
   * The error for all further writes, set once the original cluster's primary was found running. It is remembered so
   * that the clone cannot take over while that primary restarts.
   */
  refusal: QuorateError | null = null;
  readonly #settings: Settings<unknown>;
  readonly #state: PrimaryBackupState;
  readonly #calls: RecordOperations;
  #hasJoined = false;

  constructor(settings: Settings<unknown>, state: PrimaryBackupState, calls: RecordOperations) {
    this.#settings = settings;
    this.#state = state;
    this.#calls = calls;
  }

  /** Disables the check permanently once this member knows a primary. */
  disableIfJoined(): void {
    if (this.#state.leader === null) return;
    this.#hasJoined = true;
    this.refusal = null;
  }

  /** Writes the record, unless this member turns out to be a clone. @throws QuorateError with code `wrong-cluster` */
  async write(record: EpochRecord, ifRevision: bigint): Promise<bigint> {
    const calls = this.#calls;
    const previous = this.#state.store.record;
    const skipsCheck = this.#hasJoined || previous === null || record.forced === record.epoch;
    const move = skipsCheck ? null : this.#describeMove();
    if (skipsCheck || move === null) return calls.write(record, ifRevision);
    if (this.refusal !== null) throw this.refusal;
    // Do not mark a record twice. Another member that moved may be waiting on its own mark, and would mistake a new
    // revision for a running primary's write.
    const revision = isMarked(previous) ? ifRevision : await calls.write(withMark(previous), ifRevision);
    await calls.pause(WAIT_TIMEOUTS * this.#settings.tuning.electionTimeoutMs);
    try {
      return await calls.write(record, revision);
    } catch (error) {
      if (!isQuorateError(error, 'conflict') || (await calls.read()).record?.epoch !== previous.epoch) throw error;
      const detail = `the primary ${previous.primary} of ${this.#settings.key} was found running out of reach, and ${move}`;
      const remedy = 'if this is a copy, give it its own key; if it has moved, stop the old members and restart it';
      this.refusal = new QuorateError('wrong-cluster', `${detail}; ${remedy} ${seeRecoveryGuide('new-addresses')}`);
      throw this.refusal;
    }
  }

  /** Describes this member's new and old address; `null` if the configured address matches the log. */
  #describeMove(): string | null {
    const { transport, members } = this.#settings;
    const addressIn = (list: readonly Member[]) => list.find(({ id }) => id === transport.id)?.address ?? null;
    const stored = membersIn(currentConfiguration(this.#state));
    const loggedAddress = addressIn(stored);
    // A node opened with `join` or `rejoin` has no `members` option, so also look for its new address among the
    // transport's address overrides.
    const configured = [members, applyRedirect(transport, stored)]
      .map(addressIn)
      .find((address) => address !== null && address !== loggedAddress);
    return configured === undefined
      ? null
      : `${transport.id} is at ${configured}, but its log has it at ${loggedAddress}`;
  }
}

/**
 * Marks a record by duplicating the last item of `ends` (the final entries of past epochs), which does not change its
 * meaning.
 */
function withMark(record: EpochRecord): EpochRecord {
  return { ...record, ends: [...record.ends, ...record.ends.slice(-1)].slice(-MAX_ENDS) };
}

/**
 * Whether the last item of `ends` is duplicated, as `withMark` leaves it. Empty `ends` also count as marked, because a
 * running primary is about to rewrite such a record anyway.
 */
function isMarked({ ends }: EpochRecord): boolean {
  return ends.at(-1)?.term === ends.at(-2)?.term;
}
