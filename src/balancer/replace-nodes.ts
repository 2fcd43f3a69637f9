import { isQuorateError, type InvalidOptionError } from '../core/errors.ts';
import type { Balancer, NodesLike, NodeState } from './balancer.ts';
import { checkNodes } from './checks.ts';

/**
 * Sets the list of servers: adds new ones, changes weights, removes those that are missing. Works with anything that
 * has `nodes`, `add` and `remove`, such as `HealthChecks`. `followEndpoints` from `quorate/balancer/layers` does the
 * same for each list that a source yields.
 *
 * If any server is rejected, nothing changes.
 *
 * @throws InvalidOptionError if `add` rejects the name or weight of a server
 */
export function replaceNodes(
  balancer: Pick<Balancer, 'nodes' | 'add'> & { remove(node: string): unknown },
  nodes: NodesLike,
): void {
  replaceValidNodes(balancer, nodes);
}

/**
 * Like {@link replaceNodes}, but can skip invalid servers.
 *
 * @param skipped - if given, a server with an invalid name or weight is left unchanged, and its error is appended to
 *   this array. If all servers are invalid, the call throws and changes nothing.
 */
export function replaceValidNodes(balancer: HasNodes, nodes: NodesLike, skipped?: unknown[]): void {
  const wanted = new Map(checkNodes(nodes));
  if (balancer.replaceAll !== undefined) {
    try {
      return balancer.replaceAll(wanted);
    } catch (error) {
      if (skipped === undefined) throw error; // otherwise, find the servers to skip one by one
    }
  }
  const before = new Set(balancer.nodes);
  const leaving = [...before.difference(wanted)];
  const changes: UndoRecord[] = [];
  /**
   * Whether the new list is within the balancer's size limit. That limit is known only once an `add` has failed because
   * the balancer is full.
   */
  let fits: boolean | undefined;

  /** If the balancer is full, frees capacity by removing servers that are not in the new list. */
  const add = (node: string, weight: number): void => {
    for (;;) {
      const change = createUndoRecord(balancer, node);
      try {
        balancer.add(node, weight);
        changes.push(change);
        return;
      } catch (error) {
        if (leaving.length === 0 || !isFull(error, node)) throw error;
        fits ??= wanted.size <= balancer.nodes.length;
        if (!fits) throw error;
      }
      const evictedNode = leaving.pop()!;
      changes.push(createUndoRecord(balancer, evictedNode));
      balancer.remove(evictedNode);
    }
  };

  let rejectedCount = 0;
  try {
    for (const [node, weight] of wanted) {
      try {
        add(node, weight);
      } catch (error) {
        const isInvalidNode = isQuorateError(error, 'invalid-option') && !isFull(error, node);
        if (skipped === undefined || !isInvalidNode || ++rejectedCount === wanted.size) throw error;
        skipped.push(error);
      }
    }
  } catch (error) {
    rollBack(balancer, changes, before);
    throw error;
  }
  for (const node of leaving) balancer.remove(node);
}

/** An object with a list of servers. Balancers have `setAvailable` and `stateOf`, and most hashes have `replaceAll`. */
type HasNodes = Parameters<typeof replaceNodes>[0] &
  Partial<Pick<Balancer, 'setAvailable' | 'stateOf'>> & { replaceAll?(nodes: ReadonlyMap<string, number>): void };

/** An undo record: a server that was added, changed or removed, with its previous state. */
interface UndoRecord extends Partial<NodeState> {
  readonly node: string;
}

function createUndoRecord(balancer: HasNodes, node: string): UndoRecord {
  const { weight, available } = balancer.stateOf?.(node) ?? {};
  return weight === undefined || available === undefined ? { node } : { node, weight, available };
}

function rollBack(balancer: HasNodes, changes: readonly UndoRecord[], before: ReadonlySet<string>): void {
  for (const { node } of changes) if (!before.has(node)) balancer.remove(node);
  const present = new Set(balancer.nodes);
  for (const { node, weight, available = true } of changes.toReversed()) {
    const canRestore = weight !== undefined || !present.has(node);
    if (!before.has(node) || !canRestore) continue;
    balancer.add(node, weight);
    if (!present.has(node)) balancer.setAvailable?.(node, available);
  }
}

/**
 * Whether `add` failed because the balancer has reached its size limit, rather than because this server is invalid.
 * Both can be `invalid-option` errors, but the latter names the server.
 */
function isFull(error: unknown, node: string): boolean {
  if (!isQuorateError(error, 'invalid-option')) return isQuorateError(error, 'overloaded');
  const { option } = error as InvalidOptionError;
  // `NginxRing` is an exception: when its total weight is too high, its error names the server, and sets `isFull`.
  return 'isFull' in error || (option !== 'node' && !option.endsWith(` of ${node}`));
}
