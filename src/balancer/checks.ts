/** Validation of the arguments and options that all balancers share. */
import { InvalidOptionError } from '../core/errors.ts';
import { checkList } from '../core/options.ts';
import { isWeights } from '../core/weighted-nodes.ts';
import type { Balancer, NodesLike } from './balancer.ts';

/** The largest weight. Sums and products of weights stay finite below it. */
export const MAX_WEIGHT = 1e150;

/** Validates a server's name and weight. @throws InvalidOptionError */
export function checkNode(node: string, weight: number): void {
  if (typeof node !== 'string' || node === '') throw new InvalidOptionError('node', node, 'a name');
  if (!(typeof weight === 'number' && weight >= 0 && weight <= MAX_WEIGHT))
    throw new InvalidOptionError(`weight of ${node}`, weight, 'a number from 0 to 1e150');
}

/**
 * Normalizes nodes to `[name, weight]` pairs, whose values `add` then validates.
 *
 * @throws InvalidOptionError for any other shape
 */
export function checkNodes(nodes: NodesLike): (readonly [node: string, weight: number])[] {
  if (isWeights(nodes)) {
    const entries = Object.entries(nodes);
    for (const [node, weight] of entries) checkNode(node, weight); // catches an options object passed as the nodes
    return entries;
  }
  return Array.from(checkList('nodes', nodes, 'names'), (node: unknown, i) => {
    const [name, weight = 1] = (Array.isArray(node) ? node : [node]) as [string, number?];
    if (typeof name === 'string') return [name, weight];
    throw new InvalidOptionError(`nodes[${i}]`, node, 'a name, or a pair such as [name, weight]');
  });
}

/** Checks that an option is a balancer without servers, and returns it. @throws InvalidOptionError */
export function checkEmpty<B extends Pick<Balancer<never>, 'nodes'>>(option: string, value: B, allowed: string): B {
  if (isEmpty(value)) return value;
  throw new InvalidOptionError(option, value, allowed);
}

/** Whether the balancer has this server. O(1), or O(servers) if the balancer has no `stateOf`. */
export function hasNode(balancer: Pick<Balancer<never>, 'nodes' | 'stateOf'>, node: string): boolean {
  return balancer.stateOf === undefined ? balancer.nodes.includes(node) : balancer.stateOf(node) !== undefined;
}

/** Whether a value is a balancer without servers. */
export function isEmpty(value: Pick<Balancer<never>, 'nodes'>): boolean {
  return (value as Partial<typeof value> | undefined)?.nodes?.length === 0;
}

/** Calls the user's `random`. @throws InvalidOptionError unless the result is in [0, 1) */
export function drawRandom(random: () => number): number {
  const drawn = random();
  if (drawn >= 0 && drawn < 1) return drawn;
  throw new InvalidOptionError('the result of random()', drawn, 'a number from 0 to below 1, as from Math.random');
}
