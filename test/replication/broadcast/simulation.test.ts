import { describe, expect, it } from 'vitest';
import { create, initialState, type BroadcastOutput, type CausalBroadcastMachine } from 'quorate/clock/broadcast';
import type { NodeId } from 'quorate/core';
import { InvariantViolation, simulate, type NemesisWeights } from 'quorate/testing';
import { budget, FIRST_SEED } from '../../support/budget.ts';

const nodes = ['a', 'b', 'c', 'd'];

/** A broadcast value, with the names of all values that its sender had seen. */
interface Value {
  readonly name: string;
  readonly causes: readonly string[];
}

/** The values that one incarnation of a node has sent and received. */
interface Log {
  readonly got: Set<string>;
  readonly isFirst: boolean;
  /** Whether the node has reported missed values. */
  misses: boolean;
}

const noCrashes: Partial<NemesisWeights> = {
  crashEveryMs: Infinity,
  crashEverySteps: Infinity,
  diskFailureEveryMs: Infinity,
  lostDiskEveryMs: Infinity,
  wipeEveryMs: Infinity,
};

/** Simulates members that broadcast under faults. Counts deliveries and reports of missed values. */
function run(
  seeds: number,
  weights: Partial<NemesisWeights>,
  giveUpAfterMs: number,
): { delivered: number; misses: number } {
  const counts = { delivered: 0, misses: 0 };
  simulate({ nodes, seed: FIRST_SEED, seeds, weights, settleMs: 2 * giveUpAfterMs }, () => {
    const logs = new Map<NodeId, Log>();
    let runs = 0;
    let sent = 0;
    return {
      start(id): CausalBroadcastMachine {
        logs.set(id, { got: new Set(), isFirst: !logs.has(id), misses: false });
        const machine = create({ giveUpAfterMs }, initialState(id, ++runs * 1_000_000));
        machine.step({ type: 'command', command: { type: 'members', members: nodes } }, 0);
        return machine;
      },
      command({ id }) {
        const { got } = logs.get(id)!;
        const value: Value = { name: `${id}${++sent}`, causes: [...got] };
        got.add(value.name);
        return { type: 'send', value };
      },
      deliver({ id }, output: BroadcastOutput) {
        const log = logs.get(id)!;
        if (output.type !== 'delivered') {
          log.misses = true;
          counts.misses++;
          return;
        }
        counts.delivered++;
        const { name, causes } = output.value as Value;
        if (log.got.has(name)) throw new InvariantViolation(`${id} got ${name} twice`);
        const early = causes.filter((cause) => !log.got.has(cause));
        if (early.length > 0 && log.isFirst && !log.misses)
          throw new InvariantViolation(`${id} got ${name} before ${early.join()}`);
        log.got.add(name);
      },
      healed(hosts) {
        for (const host of hosts) {
          const { got, misses } = logs.get(host.id)!;
          if (runs === nodes.length && !misses && got.size !== sent)
            throw new InvariantViolation(`${host.id} has ${got.size} of ${sent}`);
          const { early, kept, gaps } = host.state();
          if (Object.keys({ ...early, ...kept, ...gaps }).length > 0)
            throw new InvariantViolation(`${host.id} still waits, or keeps values`);
        }
      },
    };
  });
  return counts;
}

describe('causal broadcast in simulations', () => {
  it('delivers every value in causal order despite message loss and partitions', () => {
    const { delivered, misses } = run(budget(1, 300), noCrashes, 60_000);
    expect(delivered).toBeGreaterThan(budget(1, 300) * 300);
    expect(misses).toBe(0);
  });

  it('continues after crashes, reports missed values, and ends with empty buffers', () => {
    const { delivered, misses } = run(budget(1, 300), {}, 2000);
    expect(delivered).toBeGreaterThan(budget(1, 300) * 100);
    expect(misses).toBeGreaterThan(0);
  });
});
