// A single-member cluster that writes a large stream, or restarts with one.
import { openStreams, type OpenStreamsOptions } from 'quorate/stream/node';
import { answer } from '../child.ts';

export interface Question {
  readonly options: OpenStreamsOptions;
  readonly appendBytes: number;
}

export interface Answer {
  /** The time from opening until the first read returns. */
  readonly startMs: number;
  /** The peak resident memory of the process. */
  readonly peakBytes: number;
}

const RECORD_BYTES = 4096;
const BATCH = Array.from({ length: 100 }, () => ({ data: 'x'.repeat(RECORD_BYTES - 2) }));

answer(async ({ options, appendBytes }: Question): Promise<Answer> => {
  const start = performance.now();
  const stream = (await openStreams(options)).stream('large', { partitions: 4 });
  await stream.read().next();
  const startMs = performance.now() - start;
  const caller = async (): Promise<void> => {
    while ((appendBytes -= BATCH.length * RECORD_BYTES) > 0) await stream.append(BATCH);
  };
  await Promise.all([caller(), caller()]);
  return { startMs, peakBytes: process.resourceUsage().maxRSS * 1024 };
});
