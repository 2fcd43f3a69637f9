import { InvalidOptionError } from '../../core/errors.js';

/**
 * A move of one replica of a shard between nodes. `from` is null for a new replica, and `to` is null for a removed one.
 * Plain data.
 */
export interface Move {
  /** The id of the shard. */
  readonly shard: number;
  readonly from: string | null;
  readonly to: string | null;
}

/** The moves from `before` to `after`. Each leaving node is paired with a joining one. */
export function movesBetween(shard: number, before: readonly string[], after: readonly string[]): Move[] {
  const leaving = before.filter((node) => !after.includes(node));
  const joining = after.filter((node) => !before.includes(node));
  return Array.from({ length: Math.max(leaving.length, joining.length) }, (_, i) => ({
    shard,
    from: leaving[i] ?? null,
    to: joining[i] ?? null,
  }));
}

/**
 * The nodes of a shard after a move. The new node takes the old node's position in the list.
 *
 * @throws InvalidOptionError
 */
export function applyMove(nodes: readonly string[], { shard, from, to }: Move): string[] {
  if (to !== null && nodes.includes(to))
    throw new InvalidOptionError('to', to, `a node that does not hold shard ${shard} already`);
  if (from === null) return to === null ? [...nodes] : [...nodes, to];
  const at = nodes.indexOf(from);
  if (at < 0) throw new InvalidOptionError('from', from, `a node that holds shard ${shard}`);
  return nodes.toSpliced(at, 1, ...(to === null ? [] : [to]));
}
