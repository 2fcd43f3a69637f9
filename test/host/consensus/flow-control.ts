import { MAX_INFLIGHT_MESSAGES, type SendWindow } from '../../../src/host/consensus/send-window.ts';
import type { EarlyMessage } from '../../../src/raft/leader-log/reorder-buffer.ts';

/** The flow control of a simulated server. A third of the seeds claim an ordered network, although it reorders. */
export function flowControlOf(seed: number): { ordered: boolean } {
  return { ordered: seed % 3 === 0 };
}

interface FlowState {
  readonly peers: readonly { readonly window?: SendWindow; readonly snapshot?: { window?: SendWindow } | null }[];
  readonly earlyMessages?: readonly EarlyMessage[];
}

/** Describes a broken invariant of a machine's send windows or reorder buffer, if there is one. */
export function flowControlProblem({ peers, earlyMessages = [] }: FlowState): string | undefined {
  if (earlyMessages.length > MAX_INFLIGHT_MESSAGES) return 'the reorder buffer exceeds its limit';
  if (earlyMessages.some(({ position }, i) => i > 0 && position <= earlyMessages[i - 1]!.position))
    return 'the reorder buffer is not sorted';
  for (const peer of peers) {
    const problem = windowProblem(peer.window) ?? windowProblem(peer.snapshot?.window);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

function windowProblem(window: SendWindow | undefined): string | undefined {
  if (window === undefined) return undefined;
  const { inflight, bytes, bytesPerMs, roundTripMs, bulkLimit } = window;
  if (bytes !== inflight.reduce((sum, sent) => sum + sent.bytes, 0)) return 'a send window miscounts its bytes';
  if (inflight.some(({ start }, i) => i > 0 && start < inflight[i - 1]!.end)) return 'messages in flight overlap';
  if (!(bytesPerMs > 0 && Number.isFinite(bytesPerMs + roundTripMs + bulkLimit))) return 'an estimate is not a number';
  return undefined;
}
