/**
 * When the heartbeats of one process were sent and when they arrived, either recorded or generated from a seed. 16
 * bytes per heartbeat.
 */
export interface HeartbeatTrace {
  /** The time between two heartbeats, in milliseconds. */
  readonly intervalMs: number;
  /**
   * When each heartbeat was sent, in milliseconds, in ascending order. The index is the heartbeat's sequence number.
   */
  readonly sentAt: Float64Array;
  /**
   * When each heartbeat arrived, by the same clock as `sentAt`; `Infinity` for one that was lost. Heartbeats may arrive
   * out of order.
   */
  readonly arrivedAt: Float64Array;
}

/**
 * Builds a trace of heartbeats sent at exact intervals from time 0. `delayMs` returns each delay, or `Infinity` for a
 * lost heartbeat.
 */
export function regularTrace(heartbeats: number, intervalMs: number, delayMs: () => number): HeartbeatTrace {
  const sentAt = new Float64Array(heartbeats);
  const arrivedAt = new Float64Array(heartbeats);
  for (let sequence = 0; sequence < heartbeats; sequence++) {
    sentAt[sequence] = sequence * intervalMs;
    arrivedAt[sequence] = sequence * intervalMs + delayMs();
  }
  return { intervalMs, sentAt, arrivedAt };
}

/**
 * Returns the sequence numbers of delivered heartbeats in arrival order, with ties in send order. An insertion sort:
 * O(n) plus the number of reordered pairs.
 */
export function arrivalOrder(arrivedAt: Float64Array): Uint32Array {
  const order = new Uint32Array(arrivedAt.length);
  let arrived = 0;
  for (let sequence = 0; sequence < arrivedAt.length; sequence++) {
    const at = arrivedAt[sequence]!;
    if (at === Infinity) continue;
    let index = arrived++;
    for (; index > 0 && arrivedAt[order[index - 1]!]! > at; index--) order[index] = order[index - 1]!;
    order[index] = sequence;
  }
  return order.subarray(0, arrived);
}
