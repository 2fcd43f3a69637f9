/** Finds the line of the user's code at which a fault struck. */
import type { FaultPoint } from './fault-points.ts';

/** Stacks that may contain the line that made a call. They are formatted only for an injected fault. */
export type Origin = Error[];

/** The user's frame can follow many frames of an ORM and of quorate. */
const MAX_FRAMES = 50;

export function captureStack(): Error {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = MAX_FRAMES;
  const error = new Error();
  Error.stackTraceLimit = stackTraceLimit;
  return error;
}

/** The first two frames of an origin that are in neither Node.js, quorate nor another package. */
export function userFrames(origin: Origin | undefined): string[] {
  for (const { stack = '' } of origin ?? []) {
    const frames = stack.split('\n').slice(1);
    // The first frame is `captureStack`, in quorate's `dist` folder or, in its own tests, its `src` folder.
    const ownFolder = /(?:\(|at )(?:file:\/\/)?([^(]*[\\/](?:src|dist)[\\/])/.exec(frames[0] ?? '')?.[1];
    const isOwn = (frame: string): boolean => ownFolder !== undefined && frame.includes(ownFolder);
    const found = frames.filter(
      (frame) => /:\d+:\d+\)?$/.test(frame) && !/node:|node_modules/.test(frame) && !isOwn(frame),
    );
    if (found.length > 0) return found.slice(0, 2);
  }
  return [];
}

/**
 * Describes where a point is: the line of its call, and the line that passed the handler, step or request to quorate.
 * If no stack has the line of the call, the preceding call stands in for it.
 *
 * @param interrupted - stands in for the activity of a point in quorate's own background work
 */
export function locate(point: FaultPoint, interrupted: FaultPoint['activity']): string[] {
  const { origin, activity = userFrames(origin).length === 0 ? interrupted : undefined } = point;
  const lineOf = (stacks: Origin | undefined): string | undefined =>
    userFrames(stacks)[0]?.replace(/^\s*at (async )?/, '');
  const [call, previous, start] = [origin, activity?.previousOrigin, activity?.origin].map(lineOf);
  const lines = [
    call === undefined ? previous && `after ${previous}` : `at ${call}`,
    start && `in ${activity!.code}, from ${start}`,
  ];
  return lines.filter((line) => line !== undefined);
}
