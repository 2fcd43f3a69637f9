import { FrameParser } from '../../src/transport/stream/frame.ts';

/** Parses `stream`, split into chunks at the given offsets. Returns the frames and the rejected lengths. */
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
  return { frames: frames.map((frame) => [...frame]), bad }; // read last, to detect frames whose memory was reused
}
