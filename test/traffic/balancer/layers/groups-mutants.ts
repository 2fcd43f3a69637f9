import type { Mutant } from '../../../mutants.js';

/** Bugs of layers that divide nodes into groups. Each must be found by its suite. */
export const groupMutants: readonly Mutant[] = [
  {
    name: 'load is divided by more than full health',
    suite: 'test/traffic/balancer/layers/priority-loads.test.ts',
    file: 'traffic/balancer/layers/priority-loads.ts',
    find: 'percentages(healths, Math.min(100, sum(healths)))',
    replace: 'percentages(healths, sum(healths))',
  },
  {
    name: 'what rounding leaves goes to the first level, healthy or not',
    suite: 'test/traffic/balancer/layers/priority-loads.test.ts',
    file: 'traffic/balancer/layers/priority-loads.ts',
    find: 'parts.findIndex((part) => part > 0)',
    replace: 'parts.length - 1 && 0',
  },
  {
    name: 'a whole percentage falls below by the rounding of numbers',
    suite: 'test/traffic/balancer/layers/priority-loads.test.ts',
    file: 'traffic/balancer/layers/priority-loads.ts',
    find: ' + 1e-9)',
    replace: ')',
  },
  {
    name: 'a level panics although others can take its load',
    suite: 'test/traffic/balancer/layers/priority-levels.test.ts',
    file: 'traffic/balancer/layers/priority-loads.ts',
    find: '!isHealthy && available',
    replace: 'available',
  },
  {
    name: 'when all levels panic they still share by health',
    suite: 'test/traffic/balancer/layers/priority-levels.test.ts',
    file: 'traffic/balancer/layers/priority-loads.ts',
    find: 'if (!panics.every(Boolean)) return',
    replace: 'if (panics.length > 0) return',
  },
  {
    name: 'the end of a panic leaves nodes open that are down',
    suite: 'test/traffic/balancer/layers/priority-levels.test.ts',
    file: 'traffic/balancer/layers/grouped.ts',
    find: 'if (this.#panics === panics) return;',
    replace: 'if (this.#panics === panics || this.#panics) return;',
  },
  {
    name: 'nodes without weight count as hosts',
    suite: 'test/traffic/balancer/layers/priority-levels.test.ts',
    file: 'traffic/balancer/layers/grouped.ts',
    find: 'if (weight === 0) return;\n',
    replace: '',
  },
  {
    name: 'in panic a session stays with a node that is down',
    suite: 'test/traffic/balancer/layers/priority-levels.test.ts',
    file: 'traffic/balancer/layers/grouped.ts',
    find: 'return group?.isAvailable(node) ? group.balancer.pickNode(node) : undefined;',
    replace: 'return group?.balancer.pickNode(node);',
  },
  {
    name: 'a group without a node to give refuses the request',
    suite: 'test/traffic/balancer/layers/backups.test.ts',
    file: 'traffic/balancer/layers/grouped.ts',
    find: "if (isQuorateError(error, 'no-node')) return undefined;",
    replace: '',
  },
  {
    name: 'a node that moves to another group stays in the first one as well',
    suite: 'test/traffic/balancer/layers/priority-levels.test.ts',
    file: 'traffic/balancer/layers/grouped.ts',
    find: 'else if (before !== group) this.#leave(before, node);',
    replace: '',
  },
  {
    name: 'a backup without weight stands in',
    suite: 'test/traffic/balancer/layers/backups.test.ts',
    file: 'traffic/balancer/layers/grouped.ts',
    find: 'if (available && weight > 0) yield node;',
    replace: 'if (available) yield node;',
  },
  {
    name: 'a zone keeps more than its part of the clients allows',
    suite: 'test/traffic/balancer/layers/prefer-local.test.ts',
    file: 'traffic/balancer/layers/prefer-local.ts',
    find: 'return Math.min(1, healthy, weight / total / this.#localShareOfClients);',
    replace: 'return Math.min(1, healthy);',
  },
  {
    name: 'what a zone cannot take goes to others without regard to their weights',
    suite: 'test/traffic/balancer/layers/prefer-local.test.ts',
    file: 'traffic/balancer/layers/prefer-local.ts',
    find: 'this.#others.set(group, group.availableWeight);',
    replace: 'this.#others.set(group, 1);',
  },
  {
    name: 'the rest of a draw is not stretched, so that zones at the end of the list get more',
    suite: 'test/traffic/balancer/layers/prefer-local.test.ts',
    file: 'traffic/balancer/layers/prefer-local.ts',
    find: '(drawn - share) / (1 - share)',
    replace: 'drawn',
  },
  {
    name: 'a request that is done is still one of its group',
    suite: 'test/traffic/balancer/layers/two-levels.test.ts',
    file: 'traffic/balancer/layers/two-levels.ts',
    find: 'heardLease(lease, group.done)',
    replace: 'heardLease(lease, () => undefined)',
  },
  {
    name: 'a group that had no node once is never chosen again',
    suite: 'test/traffic/balancer/layers/two-levels.test.ts',
    file: 'traffic/balancer/layers/two-levels.ts',
    find: 'for (const group of closed) this.#groups.setAvailable(group, true);',
    replace: '',
  },
  {
    name: 'the balancer of groups is searched for nodes',
    suite: 'test/traffic/balancer/layers/two-levels.test.ts',
    file: 'traffic/balancer/layers/two-levels.ts',
    find: '  /** Picks this server if it is available and its group can be picked. */\n',
    replace:
      '  override get inside(): readonly Balancer<Context>[] {\n    return [...super.inside, this.#groups];\n  }\n\n',
  },
  {
    name: 'a request for a given node is not one of its group',
    suite: 'test/traffic/balancer/layers/two-levels.test.ts',
    file: 'traffic/balancer/layers/two-levels.ts',
    find: 'if (group !== undefined) return heardLease(lease, group.done);',
    replace: 'return lease;',
  },
];

/** Bugs of what all layers share. Each must be found by its suite. */
export const layerMutants: readonly Mutant[] = [
  {
    name: 'a layer forgets what was told when it lets a node in again',
    suite: 'test/traffic/balancer/layers/layer.test.ts',
    file: 'traffic/balancer/layers/layer.ts',
    find: 'this.inner.setAvailable(node, told.available && this.allows(node));',
    replace: 'this.inner.setAvailable(node, this.allows(node));',
  },
  {
    name: 'a weight that is refused is remembered',
    suite: 'test/traffic/balancer/layers/layer.test.ts',
    file: 'traffic/balancer/layers/layer.ts',
    find: '      this.#passOn(node, told, weight * this.factor(node));\n      told.weight = weight;\n',
    replace: '      told.weight = weight;\n      this.#passOn(node, told, weight * this.factor(node));\n',
  },
  {
    name: 'a node that comes again is as unwell as it was',
    suite: 'test/traffic/balancer/layers/layer.test.ts',
    file: 'traffic/balancer/layers/health-gate.ts',
    find: '  protected override removed(node: string): void {\n    this.#unhealthy.delete(node);\n',
    replace: '  protected override removed(_node: string): void {\n',
  },
  {
    name: 'a pick that fails leaves nodes closed',
    suite: 'test/traffic/balancer/layers/layer.test.ts',
    file: 'traffic/balancer/layers/pick-except.ts',
    find: '  try {\n    return balancer.pick(context);\n  } finally {\n    for (const [strategy, node] of closed) strategy.setAvailable(node, true);\n  }\n',
    replace:
      '  const lease = balancer.pick(context);\n  for (const [strategy, node] of closed) strategy.setAvailable(node, true);\n  return lease;\n',
  },
  {
    name: 'a pick without some nodes opens those that were closed',
    suite: 'test/traffic/balancer/layers/layer.test.ts',
    file: 'traffic/balancer/layers/pick-except.ts',
    find: '.memberOf(node)?.available)',
    replace: '.memberOf(node))',
  },
  {
    name: 'a request for a given node is not counted',
    suite: 'test/traffic/balancer/least-connections.test.ts',
    file: 'traffic/balancer/members.ts',
    find: 'return member?.available ? member.lease() : undefined;',
    replace: 'return member?.available ? { node, done: () => {} } : undefined;',
  },
];
