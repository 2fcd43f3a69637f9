import { allOf, HealthChecks, OutlierDetector, rollingRestart } from 'quorate/health';
import { dnsEndpoints, httpCheck } from 'quorate/health/node';
import { createTargetResolver } from '../../../src/traffic/health/node/checks.ts';
import { untyped, type Mistake, type Mistakes } from '../mistake.ts';

async function passes(answer: unknown, options: object = {}): Promise<boolean> {
  const atOnce = { firstCheckWithinMs: 0, healthyThreshold: 1, unhealthyThreshold: 1 };
  const checks = new HealthChecks({ check: async () => answer, onError: () => {}, ...atOnce, ...options });
  await new Promise((resolve) => {
    checks.subscribe(resolve);
    checks.onRecovery(resolve);
    checks.add('a');
  });
  await checks.close();
  return checks.isHealthy('a');
}

function restart(actions: object, nodes = ['a', 'b', 'c']): Promise<void> {
  const usual = { drain() {}, stop() {}, start() {}, inFlight: () => 0, isHealthy: () => true };
  return rollingRestart(nodes, { ...usual, ...actions }, { noticeMs: 0 });
}

function failuresAfter(failed: unknown): number {
  const detector = new OutlierDetector();
  detector.add('a');
  detector.begin('a')(untyped(failed));
  return detector.status()[0]!.failures;
}

const failures = Object.entries({
  'an error': new Error('down'),
  'status 500': new Response(null, { status: 500 }),
  'statusCode 503': { statusCode: 503 },
  'ok: false': { ok: false },
  'healthy: false': { healthy: false },
  false: false,
  'status 302': new Response(null, { status: 302 }),
  'status 404': new Response(null, { status: 404 }),
  'status 501': new Response(null, { status: 501 }),
  'statusCode 429': { statusCode: 429 },
  'a redirect from node:http': { statusCode: 302, pipe() {} },
});
const passingResults = Object.entries({
  undefined,
  null: null,
  true: true,
  PONG: 'PONG',
  'status 200': new Response(),
});

export default {
  HealthChecks: [
    ...failures.map(([what, answer]): Mistake => [`${what} fails`, () => passes(answer), { gives: false }]),
    ...passingResults.map(([what, answer]): Mistake => [`${what} passes`, () => passes(answer), { gives: true }]),
    ['no server', () => new HealthChecks({ check() {} }).add(untyped(undefined)), { refused: 'node' }],
  ],
  rollingRestart: [
    ...failures.map(([what, answer]): Mistake => [
      `isHealthy returns ${what}`,
      () => restart({ isHealthy: () => answer }),
      { refused: 'b is not healthy' },
    ]),
    ['isHealthy returns nothing', () => restart({ isHealthy() {} }), { refused: 'b is not healthy' }],
    ...['drain', 'stop', 'start', 'admit'].flatMap((action): Mistake[] => [
      [`${action} returns an error`, () => restart({ [action]: () => new Error('denied') }), { refused: 'denied' }],
      [
        `${action} returns status 403`,
        () => restart({ [action]: () => new Response(null, { status: 403 }) }),
        { refused: 'HTTP status 403' },
      ],
    ]),
    ['no servers', () => restart({}, []), { gives: undefined }],
  ],
  OutlierDetector: [
    ['an error as failed', () => failuresAfter(new Error('down')), { gives: 1 }],
    ['the result of a lease for failed', () => failuresAfter({ failed: false }), { refused: 'failed' }],
    ['a promise as failed', () => failuresAfter(Promise.resolve(false)), { refused: 'failed' }],
    ['now without a result', () => new OutlierDetector({ now: untyped(() => {}) }), { refused: 'now()' }],
  ],
  'sources of health': [
    [
      'an async isHealthy',
      () => allOf(untyped({ isHealthy: async () => false, subscribe() {} })).isHealthy('a'),
      { refused: 'isHealthy' },
    ],
  ],
  'httpCheck and tcpCheck': [
    ['a string as an address', () => createTargetResolver(untyped(() => 'a:81'))('b:80'), { refused: 'address' }],
    ['an async address', () => createTargetResolver(untyped(async () => ({})))('b:80'), { refused: 'address' }],
    ['no statuses', () => httpCheck({ expectedStatus: [] }), { refused: 'expectedStatus' }],
  ],
  dnsEndpoints: [
    ['a string as a port', () => dnsEndpoints({ name: 'a.test', port: untyped('80') }), { refused: 'port' }],
  ],
} satisfies Mistakes;
