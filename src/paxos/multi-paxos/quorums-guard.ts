/** Keeps a Multi-Paxos node from using other `quorums` than its journal or its leader. */
import type { NodeId } from '../../core/node-id.ts';
import { idsOf } from '../../host/driver/members.ts';
import { OptionGuard } from '../../host/driver/option-guard.ts';
import { compareBallots, type Ballot } from '../ballot.ts';
import { computeChecksums, quorumsCheck, type Checksums } from '../quorums-check.ts';
import type { MultiPaxosRecord } from './entry.ts';
import type { MultiPaxosMessage } from './messages.ts';
import type { ResolvedNodeOptions } from './node-options.ts';
import { currentMembership, type MultiPaxosState } from './state.ts';

/** Adds a checksum of the current voters' quorums to some messages and records, and compares it. */
export class QuorumsGuard {
  readonly #options: ResolvedNodeOptions<unknown>;
  readonly #guard: OptionGuard;
  /** The last ballot that each peer has prepared with other quorums. */
  readonly #refusedBallots = new Map<NodeId, Ballot>();
  #state: MultiPaxosState | undefined;
  /** The membership at the last marked record. */
  #storedMembership: unknown;

  constructor(options: ResolvedNodeOptions<unknown>) {
    this.#options = options;
    this.#guard = new OptionGuard(
      options,
      quorumsCheck(() => this.#checksums()),
    );
  }

  /** Call with each decoded record of the journal, oldest first. */
  replay(record: unknown): void {
    this.#guard.replay(record);
  }

  /** Call with the recovered state. @throws QuorateError with code `journal-mismatch` */
  start(state: MultiPaxosState): void {
    this.#state = state;
    this.#guard.requireUnchanged(
      'open it with the earlier value; quorums may change only together with the voters, through changeMembers',
    );
  }

  #checksums(): Checksums | undefined {
    const voters = idsOf(currentMembership(this.#state!).data.voters);
    return voters.length === 0 ? undefined : computeChecksums(voters, this.#options.paxos.quorums(voters));
  }

  /** Marks the `ballots` records. Most batches of votes end with one, so those are marked only for new voters. */
  markRecords(records: readonly MultiPaxosRecord[]): readonly MultiPaxosRecord[] {
    const membership = currentMembership(this.#state!).data;
    if (membership === this.#storedMembership && records.some(({ type }) => type === 'vote')) return records;
    return records.map((record) => {
      if (record.type !== 'ballots') return record;
      this.#storedMembership = membership;
      return this.#guard.mark(record);
    });
  }

  /** Marks the messages of the bootstrap and of phase 1, which precede any use of a quorum. */
  stamp(message: MultiPaxosMessage): MultiPaxosMessage {
    const { type } = message;
    return type === 'prepare' || type === 'promised' || type === 'introduction' ? this.#guard.mark(message) : message;
  }

  /** An `accept` has no checksum, so it is dropped if the `prepare` of its ballot was. */
  admits(from: NodeId, message: MultiPaxosMessage, received: unknown): boolean {
    if (message.type === 'accept') {
      const refused = this.#refusedBallots.get(from);
      return refused === undefined || compareBallots(refused, message.ballot) !== 0;
    }
    const isAdmitted = this.#guard.admits(from, message, received);
    if (message.type !== 'prepare') return isAdmitted;
    if (isAdmitted) this.#refusedBallots.delete(from);
    else this.#refusedBallots.set(from, message.ballot);
    return isAdmitted;
  }
}
