import { CheckpointReader, IncomingSnapshot } from '../checkpoints.js';
import type { LeaderLogCommand, LeaderLogOutput } from '../commands.js';
import type { Configuration } from '../entry.js';
import type { ResolvedNodeOptions } from './options.js';

/** What {@link SnapshotTransfers} need of their node. */
export interface SnapshotHost {
  command(command: LeaderLogCommand): void;
  fail(error: unknown): void;
  /** A snapshot of the leader is durable: restores the state machine from it. */
  install(index: number, configuration: Configuration): void;
  /** A snapshot of the leader could not be stored. */
  installFailed(error: unknown): void;
}

/** The snapshots that go from a leader to its followers, piece by piece: out of the journal of one, into that of another. */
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

  /** Reads a piece of the stored snapshot for a follower. */
  read({ to, index, offset, maxBytes }: LeaderLogOutput & { type: 'readSnapshot' }): void {
    this.#reader.read(index, offset, maxBytes).then(
      (piece) => {
        const { data = null, done = false } = piece ?? {};
        this.#host.command({ type: 'snapshotRead', to, index, offset, data, done });
      },
      (error: unknown) => this.#host.fail(error),
    );
  }

  /** Takes in a piece of a snapshot from the leader. */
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
        if (this.#incoming !== incoming) return; // it was abandoned, and the machine knows
        this.#incoming = null;
        this.#host.command({ type: 'installFailed', index });
        this.#host.installFailed(error);
      },
    );
  }

  /** Gives up the snapshot that is coming in. */
  abandon(): void {
    this.#incoming?.abandon();
    this.#incoming = null;
  }
}
