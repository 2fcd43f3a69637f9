import type { NodeId } from 'quorate/core';
import { InvariantViolation, simulate } from 'quorate/testing';
import { Highest, initialState, replay, type State } from './highest.ts';

const nodes = ['n1', 'n2', 'n3'];
const others = (id: NodeId) => nodes.filter((peer) => peer !== id);
const create = (id: NodeId, state: State) => new Highest(others(id), state);

const { runs, steps, commands } = simulate({ nodes, initialState, replay, create }, () => {
  const acknowledged = new Map<NodeId, number>();
  let last = 0;
  return {
    command: () => ({ type: 'raise', value: ++last }),
    deliver: (host, { value }) => void acknowledged.set(host.id, Math.max(value, acknowledged.get(host.id) ?? 0)),
    check(host) {
      const value = acknowledged.get(host.id) ?? 0;
      if (host.state().highest < value) throw new InvariantViolation(`${host.id} forgot ${value}`);
    },
    healed(hosts) {
      const found = new Set(hosts.map((host) => host.state().highest));
      if (found.size !== 1) throw new InvariantViolation(`they do not agree: ${[...found].join(', ')}`);
    },
  };
});
console.log(`${runs} runs, ${commands} commands, ${steps} steps: nothing was violated`);
