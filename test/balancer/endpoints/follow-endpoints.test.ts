import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { EarliestDeadlineFirst, RoundRobin, StaticRoundRobin, type Balancer } from 'quorate/balancer';
import { followEndpoints, PriorityLevels, type FollowEndpointsOptions } from 'quorate/balancer/layers';
import { HealthChecks } from 'quorate/health';
import { ClosedError } from 'quorate/core';
import { sourceReporter } from '../../../src/host/members/follow-source.ts';
import { catchWarnings } from '../../support/warnings.ts';
import { follow, refusedError, settle, FakeEndpointSource, type EndpointList } from './follow-endpoints-fixtures.ts';

function picks(balancer: Balancer, count: number): string {
  return Array.from({ length: count }, () => balancer.pick().node).join('');
}

describe('followEndpoints', () => {
  it('adds nodes of the first list', async () => {
    const balancer = new RoundRobin();
    const { source } = await follow(balancer);
    await source.emit(['a', 'b']);
    expect(balancer.nodes).toEqual(['a', 'b']);
  });

  it('adds new nodes, removes missing nodes, and keeps the order of the rest', async () => {
    const balancer = new RoundRobin();
    const { source } = await follow(balancer);
    await source.emit(['a', 'b', 'c']);
    await source.emit(['d', 'c', 'a']);
    expect(balancer.nodes).toEqual(['a', 'c', 'd']);
  });

  it('applies and updates weights, defaulting to 1', async () => {
    const balancer = new EarliestDeadlineFirst([], { random: () => 0 });
    const { source } = await follow(balancer);
    await source.emit([{ node: 'a', weight: 3 }, { node: 'b' }]);
    expect([...picks(balancer, 8)].sort().join('')).toBe('aaaaaabb');
    await source.emit([{ node: 'a' }, { node: 'b', weight: 3 }]);
    picks(balancer, 4);
    expect([...picks(balancer, 8)].sort().join('')).toBe('aabbbbbb');
  });

  it('lets a removed node finish its requests in flight', async () => {
    const balancer = new RoundRobin();
    const { source } = await follow(balancer);
    await source.emit(['a']);
    const lease = balancer.pick();
    await source.emit(['b']);
    lease.done();
    expect(picks(balancer, 2)).toBe('bb');
  });

  it('does not re-enable a node that was marked unavailable', async () => {
    const balancer = new RoundRobin();
    const { source } = await follow(balancer);
    await source.emit(['a', 'b']);
    balancer.setAvailable('a', false);
    await source.emit(['a', 'b', 'c']);
    expect([...new Set(picks(balancer, 6))]).toEqual(['b', 'c']);
  });

  it('calls `onEndpoints` before adding the nodes to the balancer', async () => {
    const balancer = new RoundRobin();
    const told: unknown[] = [];
    const { source } = await follow(balancer, { onEndpoints: (list) => told.push([list, [...balancer.nodes]]) });
    const list = [{ node: 'a', weight: 2, priority: 1, zone: 'eu' }];
    await source.emit(list);
    expect(told).toEqual([[list, []]]);
  });

  it('moves a node to another level when only its priority changes', async () => {
    const priorities = new Map<string, number>();
    const levels = new PriorityLevels({
      make: () => new RoundRobin(),
      priorityOf: (node) => priorities.get(node)!,
    });
    const { source } = await follow(levels, {
      onEndpoints: (list) => list.forEach(({ node, priority = 0 }) => priorities.set(node, priority)),
    });
    await source.emit([
      { node: 'a', priority: 10 },
      { node: 'b', priority: 20 },
    ]);
    expect(picks(levels, 3)).toBe('aaa');
    await source.emit([
      { node: 'a', priority: 30 },
      { node: 'b', priority: 20 },
    ]);
    expect(picks(levels, 3)).toBe('bbb');
  });

  it('can update HealthChecks instead of a balancer', async () => {
    const checks = new HealthChecks({ check: () => {} });
    const { source } = await follow(checks);
    await source.emit(['a', 'b']);
    await source.emit(['b', 'c']);
    expect(checks.nodes).toEqual(['b', 'c']);
    await checks.close();
  });

  it('always holds the nodes of the last valid, non-empty list', async () => {
    const name = fc.constantFrom('a', 'b', 'c', 'd', 'e', '');
    const endpoint = fc.oneof(name, fc.record({ node: name, weight: fc.constantFrom(0, 1, 2, -1) }));
    await fc.assert(
      fc.property(fc.array(fc.array(endpoint, { maxLength: 6 }), { maxLength: 8 }), async (lists) => {
        const balancer = new RoundRobin();
        const { source } = await follow(balancer);
        let twin = new Set<string>();
        for (const list of lists) {
          await source.emit(list);
          const nodes = list.map((one) => (typeof one === 'string' ? one : one.node));
          const isGood = nodes.every(Boolean) && list.every((one) => typeof one === 'string' || one.weight >= 0);
          if (isGood && nodes.length > 0) twin = new Set(nodes);
          expect(new Set(balancer.nodes)).toEqual(twin);
        }
      }),
    );
  });
});

describe('endpoint list validation', () => {
  const good = ['good'];

  it('rejects an empty list, and keeps the last valid list', async () => {
    const balancer = new RoundRobin();
    const { source, errors } = await follow(balancer);
    await source.emit(good);
    await source.emit([]);
    expect(balancer.nodes).toEqual(good);
    expect(errors).toEqual([refusedError]);
  });

  it('accepts an empty list with `allowEmpty`', async () => {
    const balancer = new RoundRobin();
    const { source, errors } = await follow(balancer, { allowEmpty: true });
    await source.emit(good);
    await source.emit([]);
    expect(balancer.nodes).toEqual([]);
    expect(errors).toEqual([]);
  });

  it('accepts a list of `maxNodes` nodes, and rejects a longer list', async () => {
    const balancer = new RoundRobin();
    const { source, errors } = await follow(balancer, { maxNodes: 2 });
    await source.emit(['a', 'b']);
    await source.emit(['a', 'b', 'c']);
    expect(balancer.nodes).toEqual(['a', 'b']);
    expect(errors).toEqual([refusedError]);
  });

  it.each([
    ['a string instead of an array', 'a,b'],
    ['nothing', null],
    ['a null entry', ['a', null]],
    ['an array hole', ['a'].concat(new Array<string>(1))],
    ['an empty name', ['a', '']],
    ['a name with a space', ['a', 'b c']],
    ['a name with a line break', ['a', 'b\n']],
    ['a name that is too long', ['a', 'b'.repeat(513)]],
    ['a non-string name', ['a', { node: 7 }]],
    ['a negative weight', ['a', { node: 'b', weight: -1 }]],
    ['an infinite weight', ['a', { node: 'b', weight: Infinity }]],
    ['a non-numeric weight', ['a', { node: 'b', weight: '1' }]],
    ['a fractional priority', ['a', { node: 'b', priority: 0.5 }]],
    ['a negative priority', ['a', { node: 'b', priority: -1 }]],
    ['a non-string zone', ['a', { node: 'b', zone: {} }]],
  ])('rejects a whole update that contains %s, and accepts the next update', async (_, list) => {
    const balancer = new RoundRobin();
    const { source, errors } = await follow(balancer);
    await source.emit(good);
    await source.emit(list);
    expect(balancer.nodes).toEqual(good);
    expect(errors).toEqual([refusedError]);
    await source.emit(['next']);
    expect(balancer.nodes).toEqual(['next']);
  });

  it('reports a list that the balancer rejects to `onError`', async () => {
    const balancer = new StaticRoundRobin();
    const { source, errors } = await follow(balancer);
    await source.emit([{ node: 'a', weight: 0.5 }]);
    expect(errors).toEqual([expect.objectContaining({ code: 'invalid-option' })]);
    await source.emit(good);
    expect(balancer.nodes).toEqual(good);
  });

  it('skips a list for which `onEndpoints` throws', async () => {
    const balancer = new RoundRobin();
    const error = new Error('no such zone');
    const { source, errors } = await follow(balancer, {
      onEndpoints: () => {
        throw error;
      },
    });
    await source.emit(['a']);
    expect([balancer.nodes, errors]).toEqual([[], [error]]);
  });

  it('continues after a rejected list when `onError` is not set', async () => {
    const balancer = new RoundRobin();
    const source = new FakeEndpointSource();
    const over = followEndpoints(balancer, source);
    await settle();
    await source.emit([]);
    await source.emit(good);
    expect(balancer.nodes).toEqual(good);
    source.end();
    await over;
  });
});

describe('stopping followEndpoints', () => {
  it('resolves when the source ends, and keeps the nodes', async () => {
    const balancer = new RoundRobin();
    const { source, over } = await follow(balancer);
    await source.emit(['a']);
    source.end();
    await over;
    expect(balancer.nodes).toEqual(['a']);
  });

  it('rejects when the source throws, and keeps the nodes', async () => {
    const balancer = new RoundRobin();
    const { source, over } = await follow(balancer);
    await source.emit(['a']);
    const error = new Error('the registry is gone');
    source.fail(error);
    await expect(over).rejects.toBe(error);
    expect(balancer.nodes).toEqual(['a']);
  });

  it('rejects immediately on abort while the source is idle, and closes the source', async () => {
    const controller = new AbortController();
    const reason = new Error('enough');
    const balancer = new RoundRobin();
    const { source, over } = await follow(balancer, { signal: controller.signal });
    await source.emit(['a']);
    controller.abort(reason);
    await expect(over).rejects.toBe(reason);
    expect(source.ended).toBe(1);
    expect(balancer.nodes).toEqual(['a']);
  });

  it('ignores a list that arrives in the same tick as the abort', async () => {
    const controller = new AbortController();
    const balancer = new RoundRobin();
    const { source, over } = await follow(balancer, { signal: controller.signal });
    const said = source.emit(['late']);
    controller.abort(new Error('enough'));
    await said;
    await expect(over).rejects.toThrow('enough');
    expect(balancer.nodes).toEqual([]);
  });

  it('does not open the source if the signal is already aborted', async () => {
    const reason = new Error('too late');
    let asked = false;
    const source: AsyncIterable<string[]> = {
      [Symbol.asyncIterator]: () => {
        asked = true;
        throw new Error('not to be called');
      },
    };
    const over = followEndpoints(new RoundRobin(), source, { signal: AbortSignal.abort(reason) });
    await expect(over).rejects.toBe(reason);
    expect(asked).toBe(false);
  });

  it('rejects and closes the source when `onError` throws', async () => {
    const error = new Error('unheard of');
    const { source, over } = await follow(new RoundRobin(), {
      onError: () => {
        throw error;
      },
    });
    await source.emit([]);
    await expect(over).rejects.toBe(error);
    expect(source.ended).toBe(1);
  });

  it('does not wait for a stuck generator on abort', async () => {
    const controller = new AbortController();
    async function* stuck(): AsyncGenerator<string[]> {
      yield ['a'];
      await new Promise(() => {});
    }
    const balancer = new RoundRobin();
    const over = followEndpoints(balancer, stuck(), { signal: controller.signal });
    over.catch(() => {});
    await settle();
    controller.abort(new Error('enough'));
    await expect(over).rejects.toThrow('enough');
  });

  it('removes its abort listener when the source ends', async () => {
    const controller = new AbortController();
    let listeners = 0;
    const { addEventListener, removeEventListener } = controller.signal;
    const signal = Object.assign(controller.signal, {
      addEventListener: (...args: Parameters<typeof addEventListener>) => {
        listeners++;
        addEventListener.apply(controller.signal, args);
      },
      removeEventListener: (...args: Parameters<typeof removeEventListener>) => {
        listeners--;
        removeEventListener.apply(controller.signal, args);
      },
    });
    const { source, over } = await follow(new RoundRobin(), { signal });
    for (let i = 0; i < 20; i++) await source.emit(['a']);
    expect(listeners).toBe(1);
    source.end();
    await over;
    expect(listeners).toBe(0);
  });

  it.each([0, 1.5, NaN])('refuses maxNodes %d', async (maxNodes) => {
    const over = followEndpoints(new RoundRobin(), new FakeEndpointSource(), { maxNodes });
    await expect(over).rejects.toMatchObject({ code: 'invalid-option', option: 'maxNodes' });
  });
});

describe('a source with skipInvalid', () => {
  async function follow(balancer: Balancer, lists: readonly EndpointList[], options: FollowEndpointsOptions = {}) {
    async function* source(): AsyncGenerator<EndpointList> {
      yield* lists;
    }
    const errors: string[] = [];
    const onError = (error: unknown): void => void errors.push((error as Error).message);
    await followEndpoints(balancer, Object.assign(source(), { skipInvalid: true }), { onError, ...options });
    return { nodes: balancer.nodes, errors };
  }

  it('reports each invalid entry, and uses the valid entries', async () => {
    expect(
      await follow(new RoundRobin(), [['a'], [{ node: 'b c' }, { node: 'd' }, { node: 'e', weight: -1 }]]),
    ).toEqual({
      nodes: ['d'],
      errors: [expect.stringMatching(/entry .* was skipped: entry 0/), expect.stringContaining('weight of e')],
    });
  });

  it.each<[string, EndpointList]>([
    ['is invalid', ['b c']],
    ['is refused by the balancer', [{ node: 'b', weight: 0.5 }]],
  ])('keeps the last valid list when every entry %s, even with `allowEmpty`', async (_, list) => {
    const { nodes, errors } = await follow(new StaticRoundRobin(), [['a'], list], { allowEmpty: true });
    expect([nodes, errors.length]).toEqual([['a'], 1]);
  });

  it("keeps a server's old weight when the balancer rejects the new weight", async () => {
    const balancer = new StaticRoundRobin();
    await follow(balancer, [[{ node: 'a', weight: 2 }], [{ node: 'a', weight: 0.5 }, { node: 'b' }]]);
    expect([balancer.nodes, balancer.stateOf('a')?.weight]).toEqual([['a', 'b'], 2]);
  });
});

it.each([{ priority: '1' }, { zone: '' }, { zone: 'two words' }])(
  'followEndpoints keeps the current servers when an entry has the invalid field %j',
  async (fields) => {
    const balancer = new RoundRobin();
    const { source } = await follow(balancer);
    await source.emit(['a']);
    await source.emit([{ node: 'b', ...fields }] as never);
    expect(balancer.nodes).toEqual(['a']);
  },
);

it.each([
  [new ClosedError('the source'), 0],
  [new DOMException('aborted', 'AbortError'), 0],
  [new Error('broken'), 1],
])('given the error %s, `sourceReporter` writes %i log lines', (error, times) => {
  const log = vi.fn();
  sourceReporter({ log }, {})(error);
  expect(log).toHaveBeenCalledTimes(times);
});

describe('followEndpoints without onError', () => {
  it.each([
    ['warns of an empty list', false, [], 1],
    ['does not warn about an empty registry', true, [], 0],
    ['warns of an invalid entry of a registry', true, ['a', 'b c'], 1],
  ])('%s', async (_, skipInvalid, list, count) => {
    const warnings = catchWarnings();
    const source = (async function* () {
      yield list;
    })();
    await followEndpoints(new RoundRobin(), Object.assign(source, { skipInvalid }));
    expect(warnings).toHaveLength(count);
  });
});

it.each([
  ['keeps a server drained while its listed weight is unchanged', 1, 0],
  ['ends a drain when the listed weight changes', 2, 2],
])('followEndpoints %s', async (_, weight, expected) => {
  const balancer = new EarliestDeadlineFirst();
  async function* source() {
    yield ['a'];
    balancer.add('a', 0);
    yield [{ node: 'a', weight }, { node: 'b' }];
  }
  await followEndpoints(balancer, source());
  expect(balancer.stateOf('a')!.weight).toBe(expected);
});

it('followEndpoints keeps a server drained over several lists, and removes it once it is not listed', async () => {
  const balancer = new EarliestDeadlineFirst();
  const { source } = await follow(balancer);
  await source.emit(['a']);
  balancer.add('a', 0);
  for (const other of 'bcd') await source.emit(['a', other]);
  expect(balancer.stateOf('a')?.weight).toBe(0);
  await source.emit(['b']);
  expect(balancer.nodes).toEqual(['b']);
});

describe('followEndpoints with a balancer that scales weights', () => {
  class Doubling extends EarliestDeadlineFirst {
    override add(node: string, weight = 1): void {
      super.add(node, 2 * weight);
    }
  }

  it('does not scale a weight again with each list', async () => {
    const balancer = new Doubling();
    const { source } = await follow(balancer);
    for (const other of 'bcd') await source.emit(['a', other]);
    expect(balancer.stateOf('a')?.weight).toBe(2);
  });
});

it.each([[{ a: 90, b: 10 }], [new Map([['a', 90]])]])(
  'refuses the weights %o instead of dropping them',
  async (weights) => {
    await expect(followEndpoints(new RoundRobin(), weights as never)).rejects.toMatchObject({
      option: expect.stringMatching(/^source/),
    });
  },
);
