import { isQuorateError } from '../../../../base/core/errors.js';
import type { CallOptions } from '../../../../io/requests/call-options.js';
import type { Host } from './host.js';
import type { ResolvedLeaderLogOptions } from '../options.js';
import type { LeaderLogState } from '../state.js';

/** A leader that is being stopped. */
export interface Stopping<Result> {
  readonly node: {
    read(options: CallOptions): Promise<void>;
    transferLeadership(to: null, options: CallOptions): Promise<unknown>;
  };
  readonly host: Host<Result>;
  readonly state: LeaderLogState;
  readonly tuning: ResolvedLeaderLogOptions;
}

/** Hands leadership over, if anybody can take it, and waits until what was proposed here has been applied. */
export async function handOver<Result>(
  stopping: Stopping<Result>,
  commitsAlone: () => boolean,
  signal: AbortSignal,
): Promise<void> {
  const { node, host, state } = stopping;
  const expected = (error: unknown): unknown => {
    if (!isQuorateError(error) && error !== signal.reason) throw error;
    return error;
  };
  await hearOthers(stopping, signal);
  while (state.role === 'leader' && host.driver.over === null && !signal.aborted) {
    const error = await node.transferLeadership(null, { signal }).then(() => null, expected);
    if (isQuorateError(error, 'no-successor')) {
      if (!commitsAlone()) return; // none of the others answers: nothing will be applied
      break;
    }
    if (isQuorateError(error, 'transferring')) await host.heartbeat(); // another call is handing over already
  }
  if (host.driver.over !== null) return; // a closed node applies nothing
  // Only now is everything in the log that was proposed before: the machine took it in before the handing over.
  await host.log.reached(state.log.lastIndex, { signal }).catch(expected);
}

/**
 * Who answers a heartbeat is there; without it a member might be chosen to lead that has just gone. A read asks for one at
 * once, except where a lease answers it: then the next one is waited for, and as long again for its answers.
 */
async function hearOthers<Result>({ node, host, tuning }: Stopping<Result>, signal: AbortSignal): Promise<void> {
  if (tuning.leaseReads) {
    await host.heartbeat();
    return host.heartbeat();
  }
  const heard = new AbortController();
  const end = (): void => heard.abort();
  node.read({ signal }).then(end, end);
  await host.heartbeat(heard.signal);
}
