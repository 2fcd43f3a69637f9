import { divergedError } from '../../../log/log-errors.ts';
import { snapshotConflicts, extendHistory, type TermHistory } from '../../history.ts';
import { CheckpointReader, IncomingSnapshot } from '../checkpoints.ts';
import type { LeaderLogCommand, LeaderLogOutput } from '../commands.ts';
import { highestKnownCommit } from '../commit-marker.ts';
import type { Configuration } from '../entry.ts';
import { termAt } from '../log.ts';
import { snapshotHeader } from '../record-codec.ts';
import type { LeaderLogState, SnapshotHeader } from '../state.ts';
import type { ResolvedNodeOptions } from './options.ts';

/** The parts of the node that {@link SnapshotTransfers} uses. */
export interface SnapshotHost {
  readonly state: LeaderLogState;
  command(command: LeaderLogCommand): void;
  fail(error: unknown): void;
  /** Restores the state machine from the leader's snapshot, which is now durable. */
  install(index: number, configuration: Configuration): void;
  /** Reports that the leader's snapshot could not be stored. */
  installFailed(error: unknown): void;
}

/** Transfers snapshots chunk by chunk, from the leader's journal into a follower's journal. */
export class SnapshotTransfers {
  readonly #options: ResolvedNodeOptions<unknown>;
  readonly #host: SnapshotHost;
  readonly #reader: CheckpointReader;
  #incoming: IncomingSnapshot | null = null;
  #incomingHistory: TermHistory | undefined;

  constructor(options: ResolvedNodeOptions<unknown>, host: SnapshotHost) {
    this.#options = options;
    this.#host = host;
    this.#reader = new CheckpointReader(options.journal, options.group);
  }

  /**
   * Encodes the header of this node's own snapshot. The header records where each term began, because compaction is
   * about to remove that information from the log.
   */
  encodeHeader(header: SnapshotHeader): Uint8Array {
    const { state } = this.#host;
    const history = state.log.terms
      .filter(({ index }) => index <= header.index)
      .map(({ index, term }) => ({ index, term: String(term) }))
      .reduce(extendHistory, state.history ?? []);
    state.history = history;
    return snapshotHeader.encode({ ...header, history });
  }

  /** Reads a chunk of the stored snapshot for a follower. */
  read({ to, index, offset, maxBytes }: LeaderLogOutput & { type: 'readSnapshot' }): void {
    this.#reader.read(index, offset, maxBytes).then(
      (chunk) => {
        const { data = null, done = false } = chunk ?? {};
        this.#host.command({ type: 'snapshotRead', to, index, offset, data, done });
      },
      (error: unknown) => this.#host.fail(error),
    );
  }

  /** Stores a chunk of the leader's snapshot. */
  receive(output: LeaderLogOutput & { type: 'receiveSnapshot' }): void {
    const { journal, group, protocol } = this.#options;
    const { index, offset, data, done, configuration } = output;
    if (offset === 0) {
      this.abandon();
      this.#incoming = new IncomingSnapshot(journal, group, output, protocol, (header) => this.#checkHeader(header));
    }
    const incoming = this.#incoming!;
    incoming.add(data, done, () => {
      this.#host.command({ type: 'snapshotReceived', index, offset: offset + data.length });
    });
    if (offset === 0) this.#awaitStored(incoming, configuration);
  }

  /** Stops the node if the snapshot would replace a committed entry with another. */
  #checkHeader(header: SnapshotHeader): void {
    const { state } = this.#host;
    const index = highestKnownCommit(state);
    this.#incomingHistory = header.history;
    if (state.install === null || !snapshotConflicts(header, index, termAt(state.log, index)?.toString())) return;
    const error = divergedError(this.#options.tuning.id, state.install.from, index);
    this.#host.fail(error);
    throw error;
  }

  #awaitStored(incoming: IncomingSnapshot, configuration: Configuration): void {
    const { index } = incoming;
    incoming.stored.then(
      () => {
        this.#incoming = null;
        this.#host.state.history = this.#incomingHistory;
        this.#host.install(index, configuration);
      },
      (error: unknown) => {
        if (this.#incoming !== incoming) return; // the snapshot was abandoned, so the machine needs no report
        this.#incoming = null;
        this.#host.command({ type: 'installFailed', index });
        this.#host.installFailed(error);
      },
    );
  }

  /** Abandons the incoming snapshot, if any. */
  abandon(): void {
    this.#incoming?.abandon();
    this.#incoming = null;
  }
}
