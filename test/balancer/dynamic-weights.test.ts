import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { MalformedError } from 'quorate/core';
import {
  AgentWeights,
  LeastConnections,
  parseAgentReport,
  replaceNodes,
  ReportedWeights,
  RoundRobin,
  SmoothWeightedRoundRobin,
  StaticRoundRobin,
} from 'quorate/balancer';
import { followEndpoints, SessionTable } from 'quorate/balancer/layers';
import { sequence, tally } from './active-nodes.ts';

/** A fake balancer that records weights and availability. */
class RecordingBalancer {
  readonly weights = new Map<string, number>();
  readonly available = new Map<string, boolean>();

  constructor(nodes: Iterable<string> = []) {
    for (const node of nodes) this.weights.set(node, 1);
  }

  get nodes(): string[] {
    return [...this.weights.keys()];
  }

  add(node: string, weight = 1): void {
    this.weights.set(node, weight);
  }

  setAvailable(node: string, available: boolean): void {
    this.available.set(node, available);
  }
}

describe('parseAgentReport', () => {
  it.each([
    ['75%', { weight: 0.75 }],
    ['\ufeffdown\r\n', { up: false }], // with the byte-order mark that Windows programs write
    ['up ready 50% maxconn:30\n', { up: true, admitted: true, weight: 0.5, maxInFlight: 30 }],
    ['drain', { admitted: false, keepsSessions: true }],
    ['drain maint', { admitted: false }],
    ['drain ready', { admitted: true }],
    ['up weight:75%', { up: true, weight: 0.75 }],
    ['weight:75% weight:50', { absoluteWeight: 50 }],
    ['weight:256 75%', { weight: 0.75 }],
    ['MAINT,down', { admitted: false, up: false }],
    ['stopped#since noon, up 5%', { up: false }],
    ['failed\r\nup', { up: false }],
    ['up\tdown', { up: false }],
    ['', {}],
    ['hello', {}],
    ['0%', { weight: 0 }],
  ])('parses %j', (text, report) => {
    expect(parseAgentReport(text)).toEqual(report);
  });

  it.each([
    '-5%',
    '%',
    '1e9%',
    '5.5%',
    'maxconn:',
    'maxconn:-1',
    'weight:',
    'weight:257',
    '25601%',
    '9999999999%',
    'x'.repeat(1025),
  ])('refuses %j', (text) => {
    expect(() => parseAgentReport(text)).toThrow(MalformedError);
  });

  it('either parses a random string or throws MalformedError', async () => {
    await fc.assert(
      fc.property(fc.string(), (text) => {
        try {
          const { weight = 0, maxInFlight = 0 } = parseAgentReport(text);
          expect(weight).toBeGreaterThanOrEqual(0);
          expect(maxInFlight).toBeGreaterThanOrEqual(0);
        } catch (error) {
          expect(error).toBeInstanceOf(MalformedError);
        }
      }),
    );
  });
});

describe('AgentWeights', () => {
  it('applies a reported percentage to the configured weight', () => {
    const balancer = new RecordingBalancer();
    const agents = new AgentWeights(balancer);
    agents.add('a', 20);
    agents.report('a', '75%');
    expect(balancer.weights.get('a')).toBe(15);
    agents.report('a', '150%');
    expect(balancer.weights.get('a')).toBe(30);
    agents.report('a', 'up');
    expect(balancer.weights.get('a')).toBe(30);
  });

  it('keeps a node unavailable after `down` until the agent reports `up`', () => {
    const balancer = new RecordingBalancer();
    const agents = new AgentWeights(balancer);
    agents.add('a');
    const states = ['drain', 'up', 'down', 'ready', '10%', 'up'].map((text) => {
      agents.report('a', text);
      return balancer.available.get('a');
    });
    expect(states).toEqual([undefined, undefined, false, false, false, true]); // drain is a weight of 0
  });

  it('keeps sessions on a draining node, and moves them off a node in maintenance', () => {
    const balancer = new SessionTable(new LeastConnections(), { key: (user: string) => user });
    const agents = new AgentWeights(balancer);
    replaceNodes(agents, ['a', 'b']);
    expect(balancer.pick('ann').node).toBe('a');
    agents.report('a', 'drain');
    expect(['ann', 'bob', 'cid', 'ann'].map((user) => balancer.pick(user).node).join('')).toBe('abba');
    agents.report('a', 'maint');
    expect(balancer.pick('ann').node).toBe('b');
  });

  it('uses a reported absolute weight until the agent reports a percentage again', () => {
    const balancer = new RecordingBalancer();
    const agents = new AgentWeights(balancer);
    agents.add('a', 20);
    const weights = ['weight:50', 'up', '50%', '25600%'].map((text) => {
      agents.report('a', text);
      return balancer.weights.get('a');
    });
    expect(weights).toEqual([50, 50, 10, 20 * 256]);
  });

  it("keeps a node's reported percentage across endpoint list updates", async () => {
    const balancer = new SmoothWeightedRoundRobin();
    const agents = new AgentWeights(balancer);
    const lists = [
      [
        { node: 'a', weight: 10 },
        { node: 'b', weight: 10 },
      ],
      [{ node: 'b', weight: 10 }],
      [
        { node: 'a', weight: 20 },
        { node: 'b', weight: 20 },
      ],
    ];
    replaceNodes(agents, [
      ['a', 10],
      ['b', 10],
    ]);
    agents.report('a', '10%');
    for (const list of lists) {
      await followEndpoints(
        agents,
        (async function* () {
          yield list;
        })(),
      );
      if (list.length === 2) expect(tally(balancer, 110).get('a')).toBe(10);
    }
  });

  it('keeps a node in maintenance after it is removed from the balancer and re-added', () => {
    const balancer = new RoundRobin();
    const agents = new AgentWeights(balancer);
    replaceNodes(agents, ['a', 'b']);
    agents.report('a', 'maint');
    balancer.remove('a');
    agents.add('a');
    expect(sequence(balancer, 3)).toBe('bbb');
  });

  it('does not bring back a node that was removed from the balancer', () => {
    const balancer = new RoundRobin();
    const agents = new AgentWeights(balancer);
    replaceNodes(agents, ['a', 'b']);
    balancer.remove('a');
    agents.report('a', '50%');
    expect(balancer.nodes).toEqual(['b']);
  });

  it('applies the percentage to a weight that was changed directly on the balancer', () => {
    const balancer = new SmoothWeightedRoundRobin();
    const agents = new AgentWeights(balancer);
    replaceNodes(agents, ['a', 'b']);
    agents.report('a', '50%');
    replaceNodes(balancer, [
      ['a', 4],
      ['b', 2],
    ]);
    agents.report('a', 'up');
    expect(tally(balancer, 100).get('a')).toBe(50);
  });

  it('does not re-enable a node that another caller marked unavailable', () => {
    const balancer = new RoundRobin();
    const agents = new AgentWeights(balancer);
    replaceNodes(agents, ['a', 'b', 'c']);
    balancer.setAvailable('a', false);
    agents.report('a', 'up 50%');
    agents.setAvailable('b', false);
    agents.report('b', 'down');
    agents.report('b', 'up');
    expect(sequence(balancer, 3)).toBe('ccc');
  });

  it('applies `down` even if the balancer rejects the weight in the same report', () => {
    const balancer = new StaticRoundRobin();
    const agents = new AgentWeights(balancer);
    replaceNodes(agents, ['a', 'b']);
    expect(() => agents.report('a', 'down 75%')).toThrow('weight of a is 0.75');
    expect(sequence(balancer, 3)).toBe('bbb');
  });

  it('changes nothing for a malformed report or an unknown node', () => {
    const balancer = new RecordingBalancer();
    const agents = new AgentWeights(balancer);
    agents.add('a', 2);
    agents.report('b', '50%');
    expect(() => agents.report('a', 'drain 5.5%')).toThrow(MalformedError);
    agents.remove('a');
    agents.report('a', '50%');
    expect([...balancer.weights]).toEqual([['a', 2]]);
    expect(balancer.available.size).toBe(0);
  });

  it("keeps the agent's reported state when the configured weight changes", () => {
    const balancer = new RecordingBalancer();
    const agents = new AgentWeights(balancer);
    agents.add('a', 2);
    agents.report('a', 'maint');
    agents.add('a', 4);
    agents.report('a', '50%');
    expect(balancer.weights.get('a')).toBe(2);
    expect(balancer.available.get('a')).toBe(false);
  });

  it('ignores a server that it does not manage', () => {
    const balancer = new RoundRobin(['other']);
    const agents = new AgentWeights(balancer);
    agents.setAvailable('other', false);
    agents.remove('other');
    expect(balancer.pick().node).toBe('other');
  });
});

describe('ReportedWeights', () => {
  const load = (requestsPerSecond: number, utilization: number, errorsPerSecond = 0) => ({
    requestsPerSecond,
    utilization,
    errorsPerSecond,
  });

  it('weights nodes by their request rate divided by their utilization', () => {
    const balancer = new RecordingBalancer(['a', 'b', 'c']);
    const weights = new ReportedWeights(balancer);
    for (const now of [0, 10_000]) {
      weights.report('a', load(100, 0.5), now); // 200
      weights.report('b', load(100, 0.25), now); // 400
    }
    weights.update(10_000);
    const [a, b, c] = ['a', 'b', 'c'].map((node) => balancer.weights.get(node)!) as [number, number, number];
    expect(b / a).toBeCloseTo(2, 12);
    expect(c / a).toBeCloseTo(1.5, 12); // the mean of the others
  });

  it('adds the error rate to the utilization', () => {
    const balancer = new RecordingBalancer(['a', 'b']);
    const weights = new ReportedWeights(balancer, { blackoutMs: 0 });
    weights.report('a', load(100, 0.5, 50), 0); // half of its requests fail: 100 / (0.5 + 0.5)
    weights.report('b', load(100, 0.5), 0);
    weights.update(0);
    expect(balancer.weights.get('b')! / balancer.weights.get('a')!).toBeCloseTo(2, 12);
  });

  it("ignores a node's reports until it has been reporting for `blackoutMs`", () => {
    const balancer = new RecordingBalancer(['a', 'b']);
    const weights = new ReportedWeights(balancer);
    weights.report('a', load(100, 0.5), 0);
    weights.report('b', load(100, 0.25), 1000);
    weights.update(10_999);
    expect([...balancer.weights.values()]).toEqual([1, 1]);
    weights.update(11_000);
    expect(balancer.weights.get('b')).toBeGreaterThan(balancer.weights.get('a')!);
  });

  it('expires old reports, and restarts the blackout period', () => {
    const balancer = new RecordingBalancer(['a', 'b']);
    const weights = new ReportedWeights(balancer);
    weights.report('a', load(100, 0.5), 0);
    weights.report('b', load(100, 0.25), 0);
    weights.update(179_999);
    expect(balancer.weights.get('b')).not.toBe(1);
    weights.update(180_000);
    expect([...balancer.weights.values()]).toEqual([1, 1]);
    weights.report('a', load(100, 0.5), 180_001);
    weights.report('b', load(100, 0.25), 180_001);
    weights.update(190_000);
    expect([...balancer.weights.values()]).toEqual([1, 1]);
  });

  it('ignores reports with invalid numbers', () => {
    const balancer = new RecordingBalancer(['a', 'b']);
    const weights = new ReportedWeights(balancer, { blackoutMs: 0 });
    weights.report('a', load(100, 0.5), 0);
    for (const [rate, utilization, errors] of [
      [0, 1, 0],
      [-1, 1, 0],
      [NaN, 1, 0],
      [1, 0, 0],
      [1, -1, 0],
      [1, 1, -1],
      [Infinity, 1, 0],
      [1, Infinity, 0],
      [1, 1, NaN],
    ] as const)
      weights.report('b', load(rate, utilization, errors), 0);
    weights.update(0);
    expect([...balancer.weights.values()]).toEqual([1, 1]);
  });

  it('keeps reported weights across node list changes, but honours a weight of 0', () => {
    const balancer = new SmoothWeightedRoundRobin();
    const weights = new ReportedWeights(balancer, { blackoutMs: 0 });
    replaceNodes(weights, ['a', 'b']);
    weights.report('a', load(300, 0.5), 0);
    weights.report('b', load(100, 0.5), 0);
    weights.update(0);
    replaceNodes(weights, [['a', 7]]);
    replaceNodes(weights, ['a', 'b']);
    expect(tally(balancer, 100).get('a')).toBe(75);
    replaceNodes(weights, [['a', 0], 'b']);
    weights.update(0);
    expect(tally(balancer, 100).get('a')).toBeUndefined();
    replaceNodes(weights, ['a', 'b']);
    expect(tally(balancer, 100).get('a')).toBe(75);
  });

  it('leaves a node drained if its weight was set to 0 on the balancer', () => {
    const balancer = new SmoothWeightedRoundRobin(['a', 'b', ['c', 0]]);
    const weights = new ReportedWeights(balancer, { blackoutMs: 0 });
    for (const node of ['a', 'b', 'c']) weights.report(node, load(100, 0.5), 0);
    weights.update(0);
    expect(sequence(balancer, 4)).toBe('abab');
  });

  it('never assigns a weight of 0, however extreme the reports are', () => {
    const balancer = new SmoothWeightedRoundRobin(['a', 'b', 'c']);
    const weights = new ReportedWeights(balancer, { blackoutMs: 0 });
    for (const [node, rate] of [
      ['a', 1e-300],
      ['b', 1e140],
      ['c', 1e308],
    ] as const)
      weights.report(node, load(rate, 1), 0);
    weights.update(0);
    expect(['a', 'b', 'c'].every((node) => balancer.stateOf(node)!.weight > 0)).toBe(true);
  });

  it('tracks at most 65,536 reporters, and evicts unknown nodes on `update`', () => {
    const balancer = new RecordingBalancer(['a', 'b']);
    const weights = new ReportedWeights(balancer, { blackoutMs: 0 });
    const report = (): void => {
      weights.report('a', load(100, 0.5), 0);
      weights.report('b', load(100, 0.25), 0);
    };
    for (let i = 0; i < 65_535; i++) weights.report(`stranger-${i}`, load(1, 1), 0);
    report(); // only one of the two fits
    weights.update(0);
    expect([...balancer.weights.values()]).toEqual([1, 1]);
    report();
    weights.update(0);
    expect(balancer.weights.get('b')! / balancer.weights.get('a')!).toBeCloseTo(2, 12);
  });
});

describe('an agent report', () => {
  it('gives no weight to a server that was configured with 0', () => {
    const balancer = new RecordingBalancer();
    const agents = new AgentWeights(balancer);
    agents.add('a', 0);
    agents.report('a', 'weight:50');
    expect(balancer.weights.get('a')).toBe(0);
    agents.add('a', 3);
    expect(balancer.weights.get('a')).toBe(50);
  });

  it('is retained for the 10,000 most recently removed servers', () => {
    const balancer = new RecordingBalancer();
    const agents = new AgentWeights(balancer);
    for (let i = 0; i <= 10_000; i++) {
      agents.add(`n${i}`);
      if (i < 2) agents.report(`n${i}`, '50%');
      agents.remove(`n${i}`);
    }
    agents.add('n0');
    agents.add('n1');
    expect([balancer.weights.get('n0'), balancer.weights.get('n1')]).toEqual([1, 0.5]);
  });
});

it.each([
  [99, 1.5],
  [100, 1],
])('ReportedWeights restarts `blackoutMs` after reports expire (gap: %i ms, weight: %d)', (now, weight) => {
  const balancer = new RecordingBalancer(['a', 'b']);
  const weights = new ReportedWeights(balancer, { blackoutMs: 10, expirationMs: 100 });
  for (const at of [0, now]) {
    weights.report('a', { requestsPerSecond: 30, utilization: 1 }, at);
    weights.report('b', { requestsPerSecond: 10, utilization: 1 }, at);
  }
  weights.update(now);
  expect(balancer.weights.get('a')).toBe(weight);
});
