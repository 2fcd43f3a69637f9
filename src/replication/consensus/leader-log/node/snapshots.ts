import { CheckpointReader, IncomingSnapshot } from '../checkpoints.js';
import type { LeaderLogCommand, LeaderLogOutput } from '../commands.js';
import type { Configuration } from '../entry.js';
import type { ResolvedNodeOptions } from './options.js';

/** The node's methods that {@link SnapshotTransfers} calls. */
export interface SnapshotHost {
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

  constructor(options: ResolvedNodeOptions<unknown>, host: SnapshotHost) {
    this.#options = options;
    this.#host = host;
    this.#reader = new CheckpointReader(options.journal, options.group);
  }

  /** Reads a chunk of the stored snapshot for a follower. */
  read({ to, index, offset, maxBytes }: LeaderLogOutput & { type: 'readSnapshot' }): void {
    this.#reader.read(index, offset, maxBytes).then(
      (piece) => {
        const { data = null, done = false } = piece ?? {};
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
      this.#incoming = new IncomingSnapshot(journal, group, output, protocol);
    }
    const incoming = this.#incoming!;
    incoming.add(data, done, () => {
      this.#host.command({ type: 'snapshotReceived', index, offset: offset + data.length });
    });
    if (offset === 0) this.#awaitStored(incoming, configuration);
  }

  #awaitStored(incoming: IncomingSnapshot, configuration: Configuration): void {
    const { index } = incoming;
    incoming.stored.then(
      () => {
        this.#incoming = null;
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
