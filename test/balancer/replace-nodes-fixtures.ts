import { ConsistentHashing, replaceNodes, StaticRoundRobin, type Balancer, type Nodes } from 'quorate/balancer';
import { HealthGate, PriorityLevels } from 'quorate/balancer/layers';
import { AnchorHash, Maglev } from 'quorate/hashing';
import { HealthChecks } from 'quorate/health';
import { VirtualClock } from 'quorate/testing';

export const key = (): string => 'key';

export const make = (): Balancer => new StaticRoundRobin();

/** Targets that have capacity for exactly five of the given nodes. */
export const limitedTargets = {
  StaticRoundRobin: (nodes: Nodes) =>
    new StaticRoundRobin([...Array.from({ length: 4091 }, (_, i) => `x${i}`), ...nodes]),
  'a layer around groups': (nodes: Nodes) => {
    const levels = new HealthGate(new PriorityLevels({ make, priorityOf: () => 0 }));
    replaceNodes(levels, [...Array.from({ length: 4091 }, (_, i) => `x${i}`), ...nodes]);
    return levels;
  },
  AnchorHash: (nodes: Nodes) =>
    new ConsistentHashing(nodes, { key, hash: (list) => new AnchorHash(list, { capacity: 5 }) }),
  Maglev: (nodes: Nodes) => new ConsistentHashing(nodes, { key, hash: (list) => new Maglev(list, { tableSize: 5 }) }),
  HealthChecks: (nodes: Nodes) => {
    const checks = new HealthChecks({ check: () => {}, maxNodes: 5, clock: new VirtualClock() });
    for (const node of nodes) checks.add(node as string);
    return checks;
  },
};
