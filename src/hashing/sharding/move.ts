import { InvalidOptionError } from '../../core/errors.ts';
import { checkList } from '../../core/options.ts';

/**
 * A move of one replica of a shard between nodes. `from` is null for a new replica, and `to` is null for a removed one.
 * Plain data.
 */
export interface Move {
  /** The id of the shard. */
  readonly shard: number;
  readonly from: string | null;
  readonly to: string | null;
  /**
   * The shard's nodes after all its moves, primary first. The plans of `rebalance` have it, and those of `planMoves`
   * with `matchOrder`. If `from` and `to` are both null, the move only changes the order.
   */
  readonly nodeOrder?: readonly string[];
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

/** Like {@link movesBetween}, but the moves also give the nodes the order of `after`. */
export function orderedMovesBetween(shard: number, before: readonly string[], after: readonly string[]): Move[] {
  const moves = movesBetween(shard, before, after);
  if (moves.length === 0 && before.some((node, i) => node !== after[i])) moves.push({ shard, from: null, to: null });
  return moves.map((move) => ({ ...move, nodeOrder: after }));
}

/** Rearranges the nodes that appear in `order` into that order. All other nodes keep their positions. */
export function reorder(nodes: readonly string[], order: Iterable<string>): string[] {
  const listed = new Set(order);
  const sorted = [...listed].filter((node) => nodes.includes(node));
  return nodes.map((node) => (listed.has(node) ? sorted.shift()! : node));
}

/**
 * The nodes of a shard after a move. Without `nodeOrder`, the new node takes the old node's position in the list.
 *
 * @throws InvalidOptionError
 */
export function applyMove(nodes: readonly string[], move: Move): string[] {
  const moved = replaceNode(nodes, move);
  return move.nodeOrder === undefined ? moved : reorder(moved, checkList('nodeOrder', move.nodeOrder, 'names'));
}

function replaceNode(nodes: readonly string[], { shard, from, to }: Move): string[] {
  if (to !== null && nodes.includes(to))
    throw new InvalidOptionError('to', to, `a node that does not hold shard ${shard} already`);
  if (from === null) return to === null ? [...nodes] : [...nodes, to];
  const at = nodes.indexOf(from);
  if (at < 0) throw new InvalidOptionError('from', from, `a node that holds shard ${shard}`);
  return nodes.toSpliced(at, 1, ...(to === null ? [] : [to]));
}
