import { FrameParser } from '../../../src/io/transport/stream/frame.js';

/** Parses `stream` cut at the given places; returns the frames and the lengths that were refused. */
export function parse(
  stream: Uint8Array,
  cuts: readonly number[],
  maxFrameBytes: number,
): { frames: number[][]; bad: number[] } {
  const frames: Uint8Array[] = [];
  const bad: number[] = [];
  const parser = new FrameParser(maxFrameBytes, {
    frame: (bytes) => frames.push(bytes) > 0,
    badLength: (length) => bad.push(length),
  });
  let at = 0;
  for (const cut of [...cuts].sort((a, b) => a - b)) {
    const [chunk, isLent] = [stream.slice(at, Math.max(at, cut)), cut % 2 === 1];
    parser.push(chunk, isLent);
    if (isLent) chunk.fill(0xee);
    at = Math.max(at, cut);
  }
  parser.push(stream.slice(at));
  return { frames: frames.map((frame) => [...frame]), bad }; // read at the end: no memory may have been reused
}
