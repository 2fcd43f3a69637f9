import { describe, expect, it } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import { Batcher } from '../../../src/replication/state/batcher.ts';

const [failed, unknown] = (['failed', 'unknown'] as const).map((outcome) => new QuorateError('no', 'no', { outcome }));

/** A fake log that resolves each command with its first byte, once `answer` is called. */
class Log {
  /** How many commands each entry had. */
  readonly entries: number[] = [];
  readonly batcher: Batcher<number>;
  /** If set, batches reject with this error. */
  error: Error | undefined;
  answer!: () => void;
  readonly #answered = new Promise<void>((resolve) => (this.answer = resolve));

  constructor() {
    this.batcher = new Batcher<number>({
      propose: async (command) => {
        this.entries.push(1);
        await this.#answered;
        return command[0]!;
      },
      proposeBatch: async (commands) => {
        this.entries.push(commands.length);
        await this.#answered;
        if (this.error !== undefined) throw this.error;
        return commands.map(([first]) => first!);
      },
    });
  }

  /** Proposes `count` commands of `bytes` bytes in one tick. */
  propose(count: number, bytes = 1): Promise<number>[] {
    return Array.from({ length: count }, (_, i) => this.batcher.propose(new Uint8Array(bytes).fill(i)));
  }
}

describe('Batcher', () => {
  it('combines commands from the same tick into one batch', async () => {
    const log = new Log();
    const answers = log.propose(4);
    log.answer();
    expect(await Promise.all(answers)).toEqual([0, 1, 2, 3]);
    expect(log.entries).toEqual([4]);
  });

  it('does not batch commands that are awaited one at a time', async () => {
    const log = new Log();
    log.answer();
    for (let i = 0; i < 3; i++) await Promise.all(log.propose(1));
    expect(log.entries).toEqual([1, 1, 1]);
  });

  it('splits batches at 16 KiB, and proposes a command above 4 KiB alone', () => {
    const log = new Log();
    void log.propose(8, 4096);
    void log.propose(1, 4097);
    expect(log.entries).toEqual([4, 4, 1]);
  });

  it.each([
    ['is large', 4097, undefined],
    ['has a signal', 1, { signal: new AbortController().signal }],
  ])('flushes its batch before a command that is proposed alone because it %s', (_, bytes, options) => {
    const log = new Log();
    void log.propose(3);
    void log.batcher.propose(new Uint8Array(bytes), options);
    expect(log.entries).toEqual([3, 1]);
  });

  it('retries commands individually if their batch definitely failed', async () => {
    const log = new Log();
    log.error = failed;
    const answers = log.propose(3);
    log.answer();
    expect(await Promise.all(answers)).toEqual([0, 1, 2]);
    expect(log.entries).toEqual([3, 1, 1, 1]);
  });

  it("rejects every command, without retrying, if the batch's outcome is unknown", async () => {
    const log = new Log();
    log.error = unknown;
    const answers = log.propose(3);
    log.answer();
    const settled = await Promise.allSettled(answers);
    expect(settled.map(({ status }) => status)).toEqual(['rejected', 'rejected', 'rejected']);
    expect(log.entries).toEqual([3]);
  });
});
