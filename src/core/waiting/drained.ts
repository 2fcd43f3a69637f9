import { ClosedError, QuorateError } from '../errors.ts';
import type { NodeId } from '../node-id.ts';
import { checkOptionKeys } from '../options.ts';
import { systemClock } from '../system.ts';
import type { Channel, SendQueue } from '../transport.ts';
import { holdProcess } from './process-hold.ts';
import { checkSignal, onAbort } from './signals.ts';
import { sleepInBackground } from './sleep.ts';

/**
 * A queue can drain in microtasks, so a loop of sends could block timers and I/O. Every so many waits therefore end
 * with a timer. A timer in each wait would limit a sender to a thousand messages per second.
 */
const WAITS_PER_TIMER = 32;

/**
 * Waits until as many bytes as are now queued for a peer have left the send queue, like the `drain` event of a socket.
 * Await it after each message of a large transfer to keep the queue short, or after `send` has found the queue full.
 *
 * The queue holds the messages of all channels. Messages that are queued later do not prolong the wait. A message that
 * has left the queue may still be lost. If nothing is queued, or the channel is your own implementation, the call waits
 * for a millisecond, so that a retry loop cannot block the event loop.
 *
 * @throws QuorateError with code `unreachable` if the peer is or becomes disconnected; {@link ClosedError} if the
 * transport is or becomes closed; `signal.reason` if the signal aborts
 */
export async function drained(
  channel: Channel,
  to: NodeId,
  options: { readonly signal?: AbortSignal | undefined } = {},
): Promise<void> {
  const signal = checkSignal(checkOptionKeys('drained', options, 'signal').signal);
  const queue = channel.sendQueueTo?.(to);
  const clock = queue?.clock ?? systemClock;
  const isEmpty = !queue?.queuedBytes;
  let isReachable = queue === undefined && channel.maxBytesTo ? channel.maxBytesTo(to) !== undefined : queue !== null;
  const release = holdProcess(clock);
  if (!isEmpty) isReachable = await watchQueue(queue, signal);
  if (isReachable && (isEmpty || (queue.waits = (queue.waits ?? 0) + 1) % WAITS_PER_TIMER === 0))
    await sleepInBackground(clock, 1, signal);
  release();
  checkSignal(signal);
  if (channel.localEnd?.()?.isClosed) throw new ClosedError('the transport');
  if (!isReachable) throw new QuorateError('unreachable', `${to} is unreachable`);
}

/** Resolves to true once the bytes that are queued now have left, and to false if they are lost or the signal aborts. */
function watchQueue(queue: SendQueue, signal: AbortSignal | undefined): Promise<boolean> {
  return new Promise((resolve) => {
    let remaining = queue.queuedBytes;
    const watchers = (queue.watchers ??= new Set());
    const watcher = (bytes: number | null): void => {
      if (bytes !== null && (remaining -= bytes) > 0) return;
      watchers.delete(watcher);
      unwatch?.();
      resolve(bytes !== null);
    };
    const unwatch = signal && onAbort(signal, () => watcher(null));
    watchers.add(watcher);
  });
}
