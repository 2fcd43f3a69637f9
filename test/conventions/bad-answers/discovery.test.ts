// Sources of servers, their weights and their positions.
import { expect, it, onTestFinished } from 'vitest';
import { AgentWeights, ReportedWeights, RoundRobin } from 'quorate/balancer';
import { kubernetesEndpoints } from 'quorate/kubernetes';
import type { Row } from 'quorate/sql';
import { mysqlProbe } from '../../../src/services/replicas/probes/mysql.ts';
import { RETRY_MS, Target } from '../../../src/transport/udp/target.ts';
import { FakeDns, records } from '../../traffic/health/fake-dns.ts';
import { MockApi, slice, type Reply } from '../../traffic/kubernetes/mock-api.ts';
import { describeFollower, failure, latestOf, Source, upTo } from './rules.ts';

const addresses = (count: number): string[] => upTo(count).map((host) => `10.0.0.${host}`);

describeFollower('`dnsEndpoints` with SRV records', {
  bad: {
    'a refused query': failure('EREFUSED'),
    'an unknown name': failure('ENOTFOUND'),
    'a timeout': 'silence' as const,
    'records with the port 0': [{ name: 'a.example.com', port: 0, priority: 0, weight: 0 }],
  },
  error: /^dns-failed/,
  open(onError) {
    const dns = new FakeDns();
    const source = dns.source({ type: 'SRV', maxIntervalMs: 1000, timeoutMs: 100, onError });
    onTestFinished(() => source.close());
    let latest: (() => readonly unknown[] | undefined) | undefined;
    return async (answer) => {
      const recordOf = (port: number) => ({ name: 'a.example.com', port, priority: 0, weight: 0 });
      dns.srv = typeof answer === 'number' ? upTo(answer).map(recordOf) : answer;
      latest ??= latestOf(source);
      await dns.clock.run(1500);
      return latest()?.length;
    };
  },
});

describeFollower('`dnsEndpoints` with good AAAA records beside the A records', {
  bad: { 'a server failure': failure('ESERVFAIL'), 'an answer that is not a list': null as never },
  error: /some servers may be missing/,
  open(onError) {
    const dns = Object.assign(new FakeDns(), { aaaa: records(['fd00::1']) });
    const source = dns.source({ type: 'both', maxIntervalMs: 1000, onError });
    onTestFinished(() => source.close());
    let latest: (() => readonly unknown[] | undefined) | undefined;
    return async (answer) => {
      dns.a = typeof answer === 'number' ? records(addresses(answer)) : answer;
      latest ??= latestOf(source);
      await dns.clock.run(1500);
      return latest()!.length - 1 || undefined;
    };
  },
});

describeFollower('the host name of a UDP peer or a gossip seed', {
  bad: { 'a failed lookup': failure('EAI_AGAIN'), 'no address': [], 'addresses of the other IP version': ['fd00::1'] },
  error: /^address-unresolved/,
  open(failed) {
    const source = new Source<Error | string[]>();
    const lookup = async () => {
      const answer = source.read();
      return typeof answer === 'number' ? addresses(answer) : answer;
    };
    const resolver = { ipv6: false, mapped: false, lookup, now: () => 0, resolveEveryMs: RETRY_MS, failed };
    let target: Target | undefined;
    return source.giveTo(async () => {
      target ??= new Target({ host: 'seeds.example.com', port: 1 }, resolver);
      return (await target.addresses()).length || undefined;
    });
  },
});

const metadata = { resourceVersion: '10' };

describeFollower<Reply>('`kubernetesEndpoints`', {
  bad: {
    'a denied list': { status: 403, body: { kind: 'Status', reason: 'Forbidden' } },
    "a proxy's 404": { status: 404, body: 'Not Found' },
    'a login page': { body: '<html>' },
    'an empty body': { body: '' },
    'an empty list without a version': { body: { items: [] } },
    'a list whose items are not a list': { body: { metadata, items: {} } },
    'a list with an item that has no name': { body: { metadata, items: [{}] } },
  },
  error: /^(unauthorized|not-found|malformed)/,
  open(onError) {
    const api = new MockApi();
    const timing = { watchMs: 1000, backoffMs: 100, maxBackoffMs: 100 };
    const source = kubernetesEndpoints(api.client(), { service: 'stock', onError, ...timing });
    onTestFinished(() => source.close());
    let latest: (() => readonly unknown[] | undefined) | undefined;
    return async (answer) => {
      if (typeof answer === 'number') api.items = [slice('a', addresses(answer))];
      api.answer = () => (typeof answer === 'number' ? undefined : answer);
      latest ??= latestOf(source);
      api.watches.pop()?.end(); // a watch that ends without events makes the source list again
      await api.clock.run(1000);
      return latest()?.length;
    };
  },
});

describeFollower('`AgentWeights`', {
  bad: {
    'a report with a valid state and an invalid weight': 'down 1.5%',
    'a report that is too long': '0% '.repeat(400),
  },
  error: /^malformed/,
  open(onError) {
    const balancer = new RoundRobin([]);
    const agents = new AgentWeights(balancer);
    agents.add('a');
    return (answer) => {
      try {
        agents.report('a', typeof answer === 'number' ? `${answer}00%` : answer);
      } catch (error) {
        onError(error);
      }
      const { weight, available } = balancer.stateOf('a')!;
      return available && (weight === 1 ? undefined : weight);
    };
  },
});

describeFollower<Error | Row[]>('the MariaDB replica probe', {
  bad: { 'a denied query': failure('ER_ACCESS_DENIED'), 'no row': [], 'a row without column names': [{ 0: '0' }] },
  error: /ER_ACCESS_DENIED|wrong-server/,
  open(onError) {
    const source = new Source<Error | Row[]>();
    const probe = mysqlProbe();
    const query = async (text: string): Promise<Row[]> => {
      if (text.includes('VERSION()')) return [{ version: 'MariaDB' }];
      const answer = source.read();
      if (typeof answer !== 'number') return answer;
      const gtid = `0-1-${answer}`;
      return [{ time: 0, readonly: 1, id: 2, binlog: 1, applied: gtid, copied: gtid, logged: gtid }];
    };
    let index: number | undefined;
    return source.giveTo(async () => {
      await probe(query).then(({ position }) => (index = position[0]?.index), onError);
      return index;
    });
  },
});

// Servers that do not measure their load send such reports with each response, so they are ignored without an error.
it.each([
  { requestsPerSecond: 0, utilization: 0 },
  { requestsPerSecond: NaN, utilization: 1 },
  { requestsPerSecond: 1, utilization: 1, errorsPerSecond: -1 },
])("`ReportedWeights` keeps a server's weight after the load report %o", (bad) => {
  const balancer = new RoundRobin(['a', 'b']);
  const weights = new ReportedWeights(balancer, { blackoutMs: 0 });
  const good = (requestsPerSecond: number) => ({ requestsPerSecond, utilization: 1 });
  weights.report('b', good(1), 0);
  const seen = [bad, good(3), bad, good(7)].map((load, now) => {
    weights.report('a', load, now);
    weights.update(now);
    return balancer.stateOf('a')!.weight / balancer.stateOf('b')!.weight;
  });
  expect(seen).toEqual([1, 3, 3, 7]);
});
