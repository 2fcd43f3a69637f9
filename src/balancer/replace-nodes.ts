import { isQuorateError, type InvalidOptionError } from '../core/index.js';
import type { Balancer, Nodes, NodeState } from './balancer.js';
import { checkNodes } from './checks.js';

/**
 * Sets the list of servers: adds new ones, changes weights, removes those that are missing. Works with anything that has
 * `nodes`, `add` and `remove`, such as `HealthChecks`. `followEndpoints` of `quorate/balancer/layers` does it for each list
 * of a source.
 *
 * When a server is refused nothing changes.
 *
 * @throws InvalidOptionError as `add` does
 */
export function replaceNodes(
  balancer: Pick<Balancer, 'nodes' | 'add'> & { remove(node: string): unknown },
  nodes: Nodes,
): void {
  replaceValidNodes(balancer, nodes);
}

/**
 * As {@link replaceNodes}.
 *
 * @param skipped - when it is given, a server whose name or weight is refused stays as it was, and its error is put here. Nothing changes
 * when all are refused.
 */
export function replaceValidNodes(balancer: HasNodes, nodes: Nodes, skipped?: unknown[]): void {
  const wanted = new Map(checkNodes(nodes));
  const replacement = new Replacement(balancer, wanted);
  let refused = 0;
  try {
    for (const [node, weight] of wanted) {
      try {
        replacement.add(node, weight);
      } catch (error) {
        const isOwnFault = isQuorateError(error, 'invalid-option') && !isFull(error, node);
        if (skipped === undefined || !isOwnFault || ++refused === wanted.size) throw error;
        skipped.push(error);
      }
    }
  } catch (error) {
    replacement.undo();
    throw error;
  }
  replacement.finish();
}

/** What balancers have besides, and `HealthChecks` and hashes have not. */
type HasNodes = Parameters<typeof replaceNodes>[0] & Partial<Pick<Balancer, 'setAvailable' | 'stateOf'>>;

/** A node that was added, changed or removed, with what was known of it before. */
interface Change extends Partial<NodeState> {
  readonly node: string;
}

class Replacement {
  readonly #balancer: HasNodes;
  readonly #before: ReadonlySet<string>;
  /** Nodes that are not in the list, and still there. */
  readonly #leaving: string[];
  readonly #changes: Change[] = [];
  readonly #wanted: number;
  /** Whether there is room for the list, once it is known that there is none for more nodes than there are. */
  #fits: boolean | undefined;

  constructor(balancer: HasNodes, wanted: ReadonlyMap<string, number>) {
    this.#balancer = balancer;
    this.#before = new Set(balancer.nodes);
    this.#leaving = [...this.#before].filter((node) => !wanted.has(node));
    this.#wanted = wanted.size;
  }

  add(node: string, weight: number): void {
    while (!this.#addIfRoom(node, weight)) {
      const last = this.#leaving.pop()!;
      this.#changes.push({ node: last, ...this.#stateOf(last) });
      this.#balancer.remove(last);
    }
  }

  #addIfRoom(node: string, weight: number): boolean {
    const before = this.#stateOf(node);
    try {
      this.#balancer.add(node, weight);
    } catch (error) {
      if (this.#leaving.length === 0 || !isFull(error, node)) throw error;
      this.#fits ??= this.#wanted <= this.#balancer.nodes.length;
      if (this.#fits) return false;
      throw error;
    }
    this.#changes.push({ node, ...before });
    return true;
  }

  #stateOf(node: string): Partial<NodeState> {
    const { weight, available } = this.#balancer.stateOf?.(node) ?? {};
    return weight === undefined || available === undefined ? {} : { weight, available };
  }

  finish(): void {
    for (const node of this.#leaving) this.#balancer.remove(node);
  }

  undo(): void {
    for (const { node } of this.#changes) if (!this.#before.has(node)) this.#balancer.remove(node);
    const there = new Set(this.#balancer.nodes);
    for (const { node, weight, available = true } of this.#changes.reverse()) {
      const isKnown = weight !== undefined || !there.has(node);
      if (!this.#before.has(node) || !isKnown) continue;
      this.#balancer.add(node, weight);
      this.#balancer.setAvailable?.(node, available);
    }
  }
}

/** Whether a node was refused for want of room. Errors about the node itself name it, and no others. */
function isFull(error: unknown, node: string): boolean {
  if (!isQuorateError(error, 'invalid-option')) return isQuorateError(error, 'overloaded');
  const { option, allowed } = error as InvalidOptionError;
  return allowed.includes('of the others') || (option !== 'node' && !option.endsWith(` of ${node}`));
}
