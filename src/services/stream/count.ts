import type { StreamEngine, StreamInfo } from './engine.ts';

/**
 * Estimates the number of records between two offsets. It excludes gaps, and divides by the engine's stride: the number
 * of offsets per record.
 */
export function countBetween(
  engine: StreamEngine,
  stream: StreamInfo,
  partition: number,
  from: number,
  end: number,
): number {
  let offsets = Math.max(0, end - from);
  for (const gap of stream.gaps ?? [])
    if (gap.partition === partition) offsets -= Math.max(0, Math.min(end, gap.to) - Math.max(from, gap.from));
  return Math.ceil(offsets / (engine.strideOf?.(stream) ?? 1));
}
