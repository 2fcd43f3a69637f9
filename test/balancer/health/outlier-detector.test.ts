import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { seededRandom } from 'quorate/core';
import { InvalidOptionError } from 'quorate/core';
import { OutlierDetector, type OutlierDetectorOptions } from 'quorate/health';
import { budget } from '../../support/budget.ts';
import { NaiveOutliers, type NaiveOptions } from './naive-outliers.ts';

const names = (count: number): string[] => Array.from({ length: count }, (_, i) => `n${i}`);

/** Creates a detector with a manual clock, and records its ejection and return events. */
function setUp(nodes: number, options: OutlierDetectorOptions = {}) {
  const time = { now: 0 };
  const events: string[] = [];
  const detector = new OutlierDetector({
    now: () => time.now,
    onEjection: (node, reason, forMs) => events.push(`${node} ${reason} ${forMs}`),
    onReturn: (node) => events.push(`${node} returns`),
    ...options,
  });
  for (const node of names(nodes)) detector.add(node);
  /** Records `requests` completed requests, of which the first `failures` fail. */
  const send = (node: string, requests: number, failures: number): void => {
    for (let i = 0; i < requests; i++) detector.begin(node)(i < failures);
  };
  const passTo = (now: number): void => {
    time.now = now;
    detector.update();
  };
  const ejected = (): string[] => names(nodes).filter((node) => detector.isEjected(node));
  return { time, events, detector, send, passTo, ejected };
}

const off = { consecutiveFailures: false, successRate: false, failurePercentage: false } as const;

describe('OutlierDetector: consecutive failures', () => {
  it('ejects a node for 30 s after five consecutive failures', () => {
    const { send, events, passTo, ejected } = setUp(3);
    passTo(1);
    send('n1', 4, 4);
    expect(ejected()).toEqual([]);
    send('n1', 1, 1);
    expect(events).toEqual(['n1 consecutive-failures 30000']);
    passTo(30_000);
    expect(ejected()).toEqual(['n1']);
    passTo(30_001);
    expect(ejected()).toEqual([]);
    expect(events[1]).toBe('n1 returns');
  });

  it('resets the failure streak on a success, but not at the end of an interval', () => {
    const { detector, send, passTo, ejected } = setUp(3);
    for (let i = 0; i < 10; i++) {
      send('n0', 4, 4);
      send('n0', 1, 0);
    }
    send('n0', 4, 4);
    expect(ejected()).toEqual([]);
    expect(detector.status()[0]).toMatchObject({ requests: 54, failures: 44, consecutiveFailures: 4 });
    passTo(10_000);
    send('n0', 1, 1);
    expect(ejected()).toEqual(['n0']);
  });

  it('ejects up to half of the nodes by default', () => {
    const { send, ejected } = setUp(10);
    for (const node of names(10)) send(node, 5, 5);
    expect(ejected()).toHaveLength(5);
  });

  it('requires a new failure streak after `maxEjected` prevented an ejection', () => {
    const { send, ejected, passTo } = setUp(10, { maxEjected: 0.1 });
    for (const node of ['n0', 'n1']) send(node, 5, 5);
    expect(ejected()).toEqual(['n0']);
    passTo(30_000);
    send('n1', 4, 4);
    expect(ejected()).toEqual([]);
    send('n1', 1, 1);
    expect(ejected()).toEqual(['n1']);
  });

  it('can be turned off', () => {
    const { send, ejected } = setUp(3, { consecutiveFailures: false });
    send('n0', 1000, 1000);
    expect(ejected()).toEqual([]);
  });
});

describe('OutlierDetector: success rate', () => {
  /** Runs one interval in which node i fails `failures[i]` of its requests. Returns the ejected nodes. */
  const ejectedAfter = (
    failures: readonly number[],
    requests = 100,
    options: OutlierDetectorOptions = {},
  ): string[] => {
    const test = setUp(failures.length, { ...off, successRate: {}, maxEjected: 1, ...options });
    failures.forEach((failed, i) => test.send(`n${i}`, requests, failed));
    test.passTo(10_000);
    return test.ejected();
  };

  // Computed by hand: the threshold is the mean minus 1.9 population standard deviations.
  it.each([
    { failures: [0, 0, 0, 0, 10], found: ['n4'], why: '0.98 - 1.9 * 0.04 = 0.904, and 0.9 is below' },
    { failures: [0, 0, 0, 0, 1], found: [], why: '0.99 is below 0.998 - 1.9 * 0.004, but chance explains one failure' },
    { failures: [0, 0, 0, 0, 0, 0, 0, 0, 10, 10], found: ['n8', 'n9'], why: '0.98 - 1.9 * 0.04 = 0.904 again' },
    { failures: [0, 0, 0, 0, 0, 0, 0, 10, 10, 10], found: [], why: '0.97 - 1.9 * 0.0458 = 0.883' },
    { failures: [0, 0, 0, 5, 10], found: [], why: '0.97 - 1.9 * 0.04 = 0.894' },
    { failures: [100, 100, 100, 100, 90], found: [], why: 'who is better than the others is none' },
  ])('with $failures failures per 100 requests, ejects $found: $why', ({ failures, found }) => {
    expect(ejectedAfter(failures, 100, { successRate: { stdevFactor: 1.9 } })).toEqual(found);
  });

  it.each([
    [100, 9, 10],
    [1000, 30, 31],
  ])('by default, with %i requests each, tolerates %i failures and ejects for %i', (requests, tolerated, tooMany) => {
    expect(ejectedAfter([0, 0, 0, 0, tolerated], requests)).toEqual([]);
    expect(ejectedAfter([0, 0, 0, 0, tooMany], requests)).toEqual(['n4']);
  });

  it('by default, tolerates a busy node whose failure rate is far below 1 %', () => {
    expect(ejectedAfter([0, 0, 0, 0, 1], 3000)).toEqual([]);
  });

  it('by default, tolerates more failures if the other nodes fail too', () => {
    expect(ejectedAfter([5, 5, 5, 5, 12])).toEqual([]);
    expect(ejectedAfter([5, 5, 5, 5, 30])).toEqual(['n4']);
  });

  it('ignores a single failure even if `minRequests` is set', () => {
    expect(ejectedAfter([0, 0, 0, 0, 1], 100, { successRate: { minRequests: 100 } })).toEqual([]);
  });

  it.each([0.0001, 0.001, 0.01])('ejects no node in an hour in which all fail with the probability %f', (rate) => {
    const random = seededRandom(1);
    const failures = () => Array.from({ length: 100 }).filter(() => random() < rate).length;
    const ejected = Array.from({ length: 360 }, () => ejectedAfter(Array.from({ length: 10 }, failures)));
    expect(ejected.flat()).toEqual([]);
  });

  it('uses the population standard deviation, so that one outlier in five is detected', () => {
    expect(ejectedAfter([0, 0, 0, 0, 100])).toEqual(['n4']);
  });

  it.each([
    { nodes: 4, requests: 100, found: 0 },
    { nodes: 5, requests: 99, found: 0 },
    { nodes: 5, requests: 100, found: 1 },
  ])('ejects $found of $nodes nodes with $requests requests each', ({ nodes, requests, found }) => {
    const failures = Array.from({ length: nodes }, (_, i) => (i === 0 ? 50 : 0));
    expect(ejectedAfter(failures, requests, { successRate: { stdevFactor: 1.5 } })).toHaveLength(found);
  });

  it('excludes low-traffic nodes from both the mean and ejection', () => {
    const { send, passTo, ejected } = setUp(7, { ...off, successRate: {}, maxEjected: 1 });
    for (const node of names(5)) send(node, 100, node === 'n0' ? 10 : 0);
    for (const node of ['n5', 'n6']) send(node, 99, 99);
    passTo(10_000);
    expect(ejected()).toEqual(['n0']);
  });

  it('resets request counts at each interval', () => {
    const { send, passTo, ejected } = setUp(5, { ...off, successRate: {} });
    const half = (): void => {
      for (const node of names(5)) send(node, 50, node === 'n0' ? 25 : 0);
    };
    half();
    passTo(10_000);
    half();
    passTo(20_000);
    expect(ejected()).toEqual([]);
  });

  it('does not count ejected nodes toward `minNodes`', () => {
    const { send, passTo, ejected } = setUp(5, { failurePercentage: false, maxEjected: 1 });
    for (const node of names(5)) send(node, 100, 0);
    send('n0', 5, 5); // n0 is ejected, which leaves fewer than `minNodes`
    send('n1', 100, 4);
    passTo(10_000);
    expect(ejected()).toEqual(['n0']);
  });

  it('ejects no node when all success rates are equal, despite rounding errors', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 5, max: 40 }), fc.integer({ min: 1, max: 99 }), (nodes, failures) => {
        const factors = { successRate: { stdevFactor: 0 }, maxEjected: 1 };
        expect(ejectedAfter(Array<number>(nodes).fill(failures), 100, factors)).toEqual([]);
      }),
    );
  });
});

describe('OutlierDetector: failure percentage', () => {
  const ejectedAfter = (requests: number, failures: number, nodes = 5, threshold = 0.85): string[] => {
    const { send, passTo, ejected } = setUp(nodes, { ...off, failurePercentage: { threshold } });
    for (const node of names(nodes)) send(node, requests, node === 'n2' ? failures : 0);
    passTo(10_000);
    return ejected();
  };

  it.each([
    { requests: 100, failures: 85, nodes: 5, found: [] },
    { requests: 100, failures: 86, nodes: 5, found: ['n2'] },
    { requests: 50, failures: 43, nodes: 5, found: ['n2'] },
    { requests: 49, failures: 49, nodes: 5, found: [] },
    { requests: 100, failures: 100, nodes: 4, found: [] },
  ])(
    'with $failures of $requests requests failing and $nodes nodes, ejects $found',
    ({ requests, failures, nodes, found }) => {
      expect(ejectedAfter(requests, failures, nodes)).toEqual(found);
    },
  );

  it('does not eject at exactly the threshold, despite rounding errors', () => {
    for (let percent = 1; percent < 100; percent++) expect(ejectedAfter(100, percent, 5, percent / 100)).toEqual([]);
  });
});

describe('OutlierDetector: ejections', () => {
  it.each([
    { nodes: 1, maxEjected: 0.1, most: 0 },
    { nodes: 2, maxEjected: 0.1, most: 1 },
    { nodes: 10, maxEjected: 0.1, most: 1 },
    { nodes: 11, maxEjected: 0.1, most: 2 },
    { nodes: 15, maxEjected: 0.1, most: 2 },
    { nodes: 100, maxEjected: 0.1, most: 10 },
    { nodes: 100, maxEjected: 0, most: 0 },
    { nodes: 4, maxEjected: 1, most: 3 },
  ])('ejects at most $most of $nodes nodes when maxEjected is $maxEjected', ({ nodes, maxEjected, most }) => {
    const { send, ejected } = setUp(nodes, { maxEjected });
    for (const node of names(nodes)) send(node, 5, 5);
    expect(ejected()).toEqual(names(most));
  });

  it('lengthens each repeated ejection by 30 s, up to 300 s', () => {
    const { send, events, time, passTo } = setUp(3);
    const lengths = [30, 60, 90, 120, 150, 180, 210, 240, 270, 300, 300, 300].map((seconds) => seconds * 1000);
    for (const ms of lengths) {
      send('n0', 5, 5);
      passTo(time.now + ms);
    }
    expect(events).toEqual(lengths.flatMap((ms) => [`n0 consecutive-failures ${ms}`, 'n0 returns']));
  });

  it('lowers the ejection time multiplier by one for each full interval without an ejection', () => {
    const { detector, send, passTo } = setUp(3);
    const multiplierAt = (now: number): number => {
      passTo(now);
      return detector.status()[0]!.multiplier;
    };
    send('n0', 5, 5);
    passTo(30_000);
    send('n0', 5, 5);
    passTo(90_000);
    passTo(95_000);
    send('n0', 5, 5); // 3 * 30 s, to 185 s
    expect([185_000, 190_000, 199_999, 200_000, 209_999, 210_000].map(multiplierAt)).toEqual([3, 3, 3, 2, 2, 1]);
    expect(multiplierAt(1_000_000)).toBe(0);
  });

  it('caps the multiplier, so that it decays within 100 s after any number of ejections', () => {
    const { detector, send, time, passTo } = setUp(3);
    for (let i = 0; i < 50; i++) {
      send('n0', 5, 5);
      passTo(detector.status()[0]!.ejectedUntil!);
    }
    expect(detector.status()[0]!.multiplier).toBe(10);
    passTo(time.now + 100_000);
    expect(detector.status()[0]!.multiplier).toBe(0);
  });

  it('ejects for `baseEjectionMs` even if `maxEjectionMs` is smaller', () => {
    const { send, events } = setUp(3, { baseEjectionMs: 5000, maxEjectionMs: 1000 });
    send('n0', 5, 5);
    expect(events).toEqual(['n0 consecutive-failures 5000']);
  });

  it('ignores results of requests started before an ejection, even after the node returns', () => {
    const { detector, send, passTo, ejected } = setUp(3);
    const late = Array.from({ length: 10 }, () => detector.begin('n0'));
    send('n0', 5, 5);
    for (const ended of late.slice(5)) ended(true);
    passTo(30_000);
    for (const ended of late.slice(0, 5)) ended(true);
    expect(ejected()).toEqual([]);
    expect(detector.status()[0]).toMatchObject({ requests: 0, failures: 0, consecutiveFailures: 0 });
  });

  it('resets a removed and re-added node, and ignores late results from before', () => {
    const { detector, send, ejected, events, passTo } = setUp(3);
    const late = Array.from({ length: 10 }, () => detector.begin('n0'));
    send('n0', 5, 5);
    expect([detector.remove('n0'), detector.remove('n0')]).toEqual([true, false]);
    late[0]!(true);
    detector.add('n0');
    for (const ended of late) ended(true);
    expect(ejected()).toEqual([]);
    expect(detector.status().at(-1)).toMatchObject({ node: 'n0', multiplier: 0, requests: 0 });
    passTo(40_000);
    expect(events).toEqual(['n0 consecutive-failures 30000']);
    send('n1', 5, 5); // n0 no longer counts toward `maxEjected`
    expect(ejected()).toEqual(['n1']);
  });

  it('ignores late failures of a removed node', () => {
    const { detector, events, send, ejected } = setUp(4);
    const late = Array.from({ length: 10 }, () => detector.begin('n0'));
    detector.remove('n0');
    for (const ended of late) ended(true);
    expect(events).toEqual([]);
    send('n1', 5, 5);
    expect(ejected()).toEqual(['n1']);
  });

  it('counts a request once, even if its completion callback is called repeatedly', () => {
    const { detector, ejected } = setUp(3);
    const ended = detector.begin('n0');
    for (let i = 0; i < 10; i++) ended(true);
    expect(ejected()).toEqual([]);
    expect(detector.status()[0]!.requests).toBe(1);
  });

  it('ignores requests to unknown nodes', () => {
    const { detector } = setUp(0);
    for (let i = 0; i < 10; i++) detector.begin('nobody')(true);
    expect([detector.status(), detector.isEjected('nobody')]).toEqual([[], false]);
  });

  it('times an ejection from the end of the interval, even if update() runs later', () => {
    const { send, events, passTo, ejected } = setUp(5, { ...off, successRate: {} });
    for (const node of names(5)) send(node, 100, node === 'n0' ? 50 : 0);
    passTo(39_999);
    expect(ejected()).toEqual(['n0']);
    passTo(40_000);
    expect(events).toEqual(['n0 success-rate 30000', 'n0 returns']);
  });

  it('ejects and restores nodes even if listeners throw', () => {
    const { send, ejected, passTo } = setUp(3, {
      onEjection: () => {
        throw new Error('listener');
      },
      onReturn: () => {
        throw new Error('listener');
      },
    });
    send('n0', 5, 5);
    expect(ejected()).toEqual(['n0']);
    passTo(30_000);
    expect(ejected()).toEqual([]);
  });
});

describe('OutlierDetector', () => {
  it('does not update its state in isEjected() or status()', () => {
    const { detector, send, time, events } = setUp(3);
    send('n0', 5, 5);
    time.now = 100_000;
    expect(detector.isEjected('n0')).toBe(true);
    expect(detector.status()[0]).toMatchObject({ ejectedUntil: 30_000, multiplier: 1 });
    expect(events).toHaveLength(1);
  });

  it('matches a reference model that ticks every millisecond, however rarely it is updated', async () => {
    const options: NaiveOptions = {
      intervalMs: 10,
      baseEjectionMs: 7,
      maxEjectionMs: 30,
      maxEjected: 0.4,
      consecutiveFailures: 3,
      threshold: 0.6,
      minNodes: 3,
      minRequests: 2,
    };
    const node = fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f');
    const event = fc.record({
      node,
      what: fc.oneof(
        { weight: 1, arbitrary: fc.constantFrom('add', 'remove') },
        { weight: 12, arbitrary: fc.constantFrom('begin', 'end', 'end') },
      ),
      which: fc.nat(),
      failed: fc.boolean(),
      ms: fc.oneof({ weight: 6, arbitrary: fc.constantFrom(0, 0, 1) }, { weight: 1, arbitrary: fc.nat({ max: 45 }) }),
    });
    const reasons = new Set<string>();
    // Fixed long histories, so that every ejection reason is covered with any seed.
    const examples = await fc.sample(fc.tuple(fc.array(event, { minLength: 250, maxLength: 250 })), {
      seed: 1,
      numRuns: 5,
    });
    await fc.assert(
      fc.property(fc.array(event, { minLength: 20, maxLength: 250 }), (events) => {
        const { minNodes, minRequests, threshold, ...others } = options;
        const successRate = false; // so few requests never exceed chance
        const failurePercentage = { minNodes, minRequests, threshold };
        const { detector, time, events: notifications } = setUp(0, { ...others, successRate, failurePercentage });
        const naive = new NaiveOutliers(options);
        const open: [(failed: boolean) => void, (failed: boolean) => void][] = [];
        for (const name of ['a', 'b', 'c', 'd', 'e', 'f']) {
          detector.add(name);
          naive.add(name);
        }
        for (const { node, what, which, failed, ms } of events) {
          time.now += ms;
          naive.pass(ms);
          if (what === 'add' || what === 'remove') {
            detector[what](node);
            naive[what](node);
          } else if (what === 'begin' || open.length === 0) {
            detector.update();
            open.push([detector.begin(node), naive.begin(node)]);
          } else {
            const [ended] = open.splice(which % open.length, 1);
            for (const end of ended!) end(failed && which % 3 < 2);
          }
          detector.update();
          const known = detector.status();
          expect(known).toEqual(
            naive.nodes.map(({ name, results, inARow, multiplier, ejectedUntil }) => ({
              node: name,
              requests: results.length,
              failures: results.filter((failed) => failed).length,
              consecutiveFailures: inARow,
              multiplier,
              ejectedUntil,
            })),
          );
          // The order of nodes that return within one time jump is unspecified.
          expect([...notifications].sort()).toEqual([...naive.told].sort());
        }
        for (const line of notifications) reasons.add(line.split(' ')[1]!);
      }),
      { examples, numRuns: budget(8, 1000) },
    );
    expect([...reasons].sort()).toEqual(['consecutive-failures', 'failure-percentage', 'returns']);
  });

  it.each<[string, OutlierDetectorOptions]>([
    ['intervalMs', { intervalMs: 0 }],
    ['baseEjectionMs', { baseEjectionMs: 0 }],
    ['maxEjectionMs', { maxEjectionMs: NaN }],
    ['maxEjected', { maxEjected: 10 }],
    ['consecutiveFailures', { consecutiveFailures: 0 }],
    ['successRate.stdevFactor', { successRate: { stdevFactor: -1 } }],
    ['successRate.minNodes', { successRate: { minNodes: 0 } }],
    ['successRate.minRequests', { successRate: { minRequests: 0 } }],
    ['failurePercentage.threshold', { failurePercentage: { threshold: 85 } }],
    ['failurePercentage.minNodes', { failurePercentage: { minNodes: 0 } }],
    ['failurePercentage.minRequests', { failurePercentage: { minRequests: 0 } }],
  ])('rejects an invalid %s', (option, options) => {
    const make = () => new OutlierDetector(options);
    expect(make).toThrow(InvalidOptionError);
    expect(make).toThrow(option);
  });
});

it('endEjection restores only an ejected server, and keeps its ejection multiplier', () => {
  const { detector, send, events } = setUp(3);
  expect([detector.endEjection('n0'), detector.endEjection('unknown')]).toEqual([false, false]);
  send('n0', 5, 5);
  expect([detector.endEjection('n0'), detector.endEjection('n0')]).toEqual([true, false]);
  send('n0', 5, 5);
  expect(events).toEqual(['n0 consecutive-failures 30000', 'n0 returns', 'n0 consecutive-failures 60000']);
});

it('OutlierDetector logs an error thrown by `onEjection`', () => {
  const [error, lines] = [new Error('listener'), [] as unknown[]];
  const onEjection = (): never => {
    throw error;
  };
  setUp(3, { onEjection, log: (_level, _event, fields) => lines.push(fields) }).send('n0', 5, 5);
  expect(lines).toEqual([{ error }]);
});

it('an ejection is capped at a maxEjectionMs that is not a multiple of the base', () => {
  const { detector, send, passTo } = setUp(3, { baseEjectionMs: 100, maxEjectionMs: 250 });
  const ends = [0, 1000, 2000].map((now) => {
    passTo(now);
    send('n0', 5, 5);
    return detector.status()[0]!.ejectedUntil;
  });
  expect(ends).toEqual([100, 1200, 2250]);
});

it('requests to an ejected server are not counted', () => {
  const { detector, send } = setUp(3);
  send('n0', 8, 8);
  expect(detector.status()[0]).toMatchObject({ requests: 0, failures: 0, consecutiveFailures: 0 });
});

it.each([
  ['grows if no request has succeeded since the last one', {}, 0, 60_000],
  ['starts over after a success', {}, 1, 30_000],
  ['grows even if `intervalMs` is set', { intervalMs: 10_000 }, 0, 60_000],
])('the ejection of a server whose requests take minutes to fail %s', (_, options, successes, forMs) => {
  const { detector, send, passTo, events } = setUp(3, options);
  send('n0', 5, 5);
  passTo(30_000);
  send('n0', successes, 0);
  const hanging = Array.from({ length: 5 }, () => detector.begin('n0'));
  passTo(150_000);
  for (const end of hanging) end(true);
  expect(events.at(-1)).toBe(`n0 consecutive-failures ${forMs}`);
});

describe('OutlierDetector: broken connections', () => {
  function withConnections(options?: OutlierDetectorOptions) {
    const { detector, time, events, passTo, send } = setUp(3, options);
    /** Fails requests until the node is ejected, and waits for its return. Returns the length of the ejection. */
    const eject = (connection: 'refused' | 'reset'): number => {
      for (let i = 0; i < 5; i++) detector.beginAttempt('n1')(true, connection);
      const forMs = Number(events.at(-1)!.split(' ')[2]);
      passTo(time.now + forMs);
      return forMs;
    };
    return { eject, send };
  }

  it('ejects a node that refuses connections for 1 to 5 s, and for 1 s again after a success', () => {
    const { eject, send } = withConnections();
    expect(Array.from({ length: 6 }, () => eject('refused'))).toEqual([1000, 2000, 3000, 4000, 5000, 5000]);
    send('n1', 1, 0);
    expect(eject('refused')).toBe(1000);
  });

  it('ejects a node for 30 s if it still resets connections after a short ejection', () => {
    const { eject } = withConnections();
    expect([eject('reset'), eject('reset')]).toEqual([1000, 30_000]);
  });

  it('ejects a node that refuses connections for `baseEjectionMs` if that is set', () => {
    expect(withConnections({ baseEjectionMs: 20_000 }).eject('refused')).toBe(20_000);
  });
});
