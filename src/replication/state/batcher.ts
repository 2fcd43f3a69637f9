import { isQuorateError } from '../../core/errors.ts';
import { inMicrotask } from '../../core/microtask.ts';
import type { CallOptions } from '../../host/requests/call-options.ts';
import type { RetriedCall } from '../../host/sessions/attempts.ts';

/** Commands above this size are not batched, because the overhead of a separate log entry is negligible for them. */
const MAX_BATCHED_COMMAND_BYTES = 4096;

/** A batch is flushed at this size, so that it fits every member's message limit. */
const FLUSH_BYTES = 16_384;

/** A command that waits for its batch to be flushed. */
interface QueuedCommand<Answer> {
  readonly command: Uint8Array;
  readonly call: RetriedCall | undefined;
  readonly resolve: (answer: Answer | Promise<Answer>) => void;
}

/** Options of a {@link Batcher}. */
export interface BatcherOptions<Answer> {
  /** Proposes one command. */
  readonly propose: (command: Uint8Array, options?: CallOptions, call?: RetriedCall) => Promise<Answer>;
  /** Proposes several commands as one batch. */
  readonly proposeBatch: (
    commands: readonly Uint8Array[],
    calls: readonly (RetriedCall | undefined)[],
  ) => Promise<readonly (Answer | Promise<Answer>)[]>;
}

/**
 * Combines the commands that are proposed before the next microtask. A client sends them as one request, and a leader
 * appends them as one log entry.
 *
 * Waiting longer would give larger batches, but a batch could then miss the leader's next message to the followers. An
 * extra message costs more than many extra entries.
 */
export class Batcher<Answer> {
  readonly #options: BatcherOptions<Answer>;
  #queue: QueuedCommand<Answer>[] = [];
  #queuedBytes = 0;

  constructor(options: BatcherOptions<Answer>) {
    this.#options = options;
  }

  /** Proposes a command, preserving order. A command with options is not batched. */
  propose(command: Uint8Array, options?: CallOptions, call?: RetriedCall): Promise<Answer> {
    if (options !== undefined || command.length > MAX_BATCHED_COMMAND_BYTES) {
      this.#flush();
      return this.#options.propose(command, options, call);
    }
    return new Promise((resolve) => {
      if (this.#queue.length === 0) inMicrotask(this.#flush);
      this.#queue.push({ command, call, resolve });
      this.#queuedBytes += command.length;
      if (this.#queuedBytes >= FLUSH_BYTES) this.#flush();
    });
  }

  readonly #flush = (): void => {
    const batch = this.#queue;
    if (batch.length === 0) return;
    this.#queue = [];
    this.#queuedBytes = 0;
    if (batch.length > 1) void this.#proposeAll(batch);
    else batch[0]!.resolve(this.#options.propose(batch[0]!.command, undefined, batch[0]!.call));
  };

  async #proposeAll(batch: readonly QueuedCommand<Answer>[]): Promise<void> {
    const { propose, proposeBatch } = this.#options;
    try {
      const answers = await proposeBatch(
        batch.map(({ command }) => command),
        batch.map(({ call }) => call),
      );
      for (let i = 0; i < batch.length; i++) batch[i]!.resolve(answers[i]!);
    } catch (error) {
      // A single command may have caused the batch to fail, so retry each command separately.
      const canRetry = isQuorateError(error) && error.outcome === 'failed';
      for (const { command, call, resolve } of batch)
        resolve(canRetry ? propose(command, undefined, call) : Promise.reject(error));
    }
  }
}
