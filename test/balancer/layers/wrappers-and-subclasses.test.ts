import { describe, expect, it } from 'vitest';
import { ConsistentHashing, EarliestDeadlineFirst, NoNodeError, RoundRobin } from 'quorate/balancer';
import type { Balancer, Lease } from 'quorate/balancer';
import {
  ConnectionLimits,
  Layer,
  OutlierEjection,
  pickExcept,
  PriorityLevels,
  retrying,
  SlowStart,
} from 'quorate/balancer/layers';
import { DOWN } from '../../../src/balancer/reasons.ts';

function wrap(inner: Balancer): Balancer {
  return {
    get nodes() {
      return inner.nodes;
    },
    add: (node, weight) => inner.add(node, weight),
    remove: (node) => inner.remove(node),
    setAvailable: (...args) => inner.setAvailable(...args),
    pick: () => inner.pick(),
    pickNode: (node) => inner.pickNode(node),
  };
}

function filled<B extends Balancer>(balancer: B, nodes: string): B {
  for (const node of nodes) balancer.add(node);
  return balancer;
}

/** The servers that a request tries if its first attempt fails. */
async function triedServers(balancer: Balancer): Promise<string[]> {
  const tried: string[] = [];
  const send = (node: string): void => {
    if (tried.push(node) === 1) throw new Error('failed');
  };
  await retrying(balancer, send, { idempotent: true });
  return tried;
}

describe('a custom balancer that wraps a built-in one', () => {
  it('does not restart the slow start of a tried server', async () => {
    const slowStart = new SlowStart(new EarliestDeadlineFirst(), { now: () => 0 });
    expect(await triedServers(filled(wrap(slowStart), 'ab'))).toEqual(['a', 'b']);
    expect(slowStart.starting).toEqual([]);
  });

  it('does not panic and send a retry to a server that is down', async () => {
    const balancer = filled(wrap(new PriorityLevels({ make: () => new RoundRobin(), priorityOf: () => 0 })), 'abc');
    balancer.setAvailable('b', false, DOWN);
    expect(await triedServers(balancer)).toEqual(['a', 'c']);
  });

  it('skips excluded servers as the fallback of ConsistentHashing', () => {
    const balancer = new ConsistentHashing<void>(['a', 'b'], { key: () => '', fallback: wrap(new RoundRobin()) });
    expect([pickExcept(balancer, ['a']).node, balancer.pick().node]).toEqual(['b', 'a']);
  });
});

describe('subclasses of built-in balancers', () => {
  it('a strategy subclass that tracks availability itself still retries on another server', async () => {
    class FirstUp extends RoundRobin {
      readonly #down = new Set<string>();
      override setAvailable(node: string, available: boolean): void {
        super.setAvailable(node, available);
        if (available) this.#down.delete(node);
        else this.#down.add(node);
      }
      override pick(): Lease {
        return this.pickNode(this.nodes.find((node) => !this.#down.has(node))!)!;
      }
    }
    expect(await triedServers(new FirstUp(['a', 'b']))).toEqual(['a', 'b']);
  });

  it('a Layer subclass can block servers even if it has its own field named `blockReason`', () => {
    class Maintenance extends Layer {
      readonly blockReason = new Map([['a', 'upgrade']]);
      protected override allows(node: string): boolean {
        return !this.blockReason.has(node);
      }
    }
    expect(filled(new Maintenance(new RoundRobin()), 'ab').pick().node).toBe('b');
  });

  it('an OutlierEjection subclass does not use a server that it blocks as the last resort', () => {
    class Quarantine extends OutlierEjection {
      readonly banned = new Set<string>();
      protected override allows(node: string): boolean {
        return super.allows(node) && !this.banned.has(node);
      }
    }
    const balancer = filled(new Quarantine(new RoundRobin()), 'ab');
    for (let i = 0; i < 5; i++) balancer.pickNode('a')!.done({ failed: true });
    balancer.banned.add('a');
    expect(() => pickExcept(balancer, ['b'])).toThrow(NoNodeError);
  });

  it('a ConnectionLimits subclass that blocks a server shifts load to the next priority level', () => {
    class Limits extends ConnectionLimits {
      protected override allows(node: string): boolean {
        return super.allows(node) && node !== 'a';
      }
    }
    const levels = new PriorityLevels({ make: () => new RoundRobin(), priorityOf: (node) => Number(node === 'c') });
    filled(new Limits(levels, { maxPerNode: 1 }), 'abc');
    expect(levels.levels.map(({ load }) => load)).toEqual([70, 30]);
  });

  it('a Layer subclass that blocks a server during a retry keeps it blocked in a custom inner balancer', () => {
    class BlocksOnPick extends Layer {
      #isBlocking = false;
      protected override allows(node: string): boolean {
        return !this.#isBlocking || node !== 'a';
      }
      override pick(): Lease {
        this.#isBlocking = true;
        this.tell('a');
        return super.pick();
      }
    }
    const balancer = filled(new BlocksOnPick(wrap(new RoundRobin())), 'ab');
    pickExcept(balancer, ['a']);
    expect(balancer.pickNode('a')).toBeUndefined();
  });
});
