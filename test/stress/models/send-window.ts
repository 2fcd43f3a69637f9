import { newWindow, type SendWindow } from '../../../src/host/consensus/send-window.ts';

/**
 * Resets a window's times and estimates, which would make the state space infinite. Each timeout is then due as soon as
 * the window has evidence of a loss. The order of the explorer's events decides whether that happens early or late.
 */
export function normalizeWindow({ window }: { readonly window?: SendWindow }): void {
  if (window === undefined) return;
  const { isRecovering, highestAcked, lastEmptyPosition, hasDroppedEarly } = window;
  const inflight = window.inflight.map((sent) => ({
    ...sent,
    bytes: 0,
    inflightBytes: 0,
    at: 0,
    isRetransmission: false,
  }));
  const positions = { highestSent: Math.min(window.highestSent, 1), highestAcked, lastEmptyPosition };
  Object.assign(window, newWindow(), positions, { isRecovering, inflight, hasDroppedEarly, waitingSince: -Infinity });
}
