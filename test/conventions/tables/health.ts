import { HealthChecks, OutlierDetector, rollingRestart } from '../../../src/entries/health.ts';
import { dnsEndpoints, httpCheck, tcpCheck } from '../../../src/entries/health/node.ts';
import { FakeDns } from '../../traffic/health/fake-dns.ts';
import type { Tables } from '../table.ts';

const fail = (): never => {
  throw new Error('failed');
};
const ACTIONS = { drain() {}, inFlight: () => 0, stop() {}, start() {}, isHealthy: () => true };
const dns = (more: object) => dnsEndpoints({ name: 'a.example', port: 80, resolver: new FakeDns(), ...more });

export default {
  'quorate/health': {
    plain: `RollingRestartError allOf heartbeatHealth`,
    rows: {
      HealthChecks: {
        make: (more) => new HealthChecks({ check() {}, ...more }),
        fails: (options, { keep }) => keep(new HealthChecks({ check: fail, intervalMs: 1, ...options })).add('a'),
      },
      OutlierDetector: { make: (more) => new OutlierDetector(more) },
      rollingRestart: {
        waits: { call: { prepare: () => ({ call: (options) => rollingRestart(['a'], ACTIONS, options) }) } },
        fails: (options) => rollingRestart(['a'], ACTIONS, { noticeMs: 0, onProgress: fail, ...options }),
      },
    },
  },
  'quorate/health/node': {
    plain: `DnsError HealthCheckError`,
    rows: {
      dnsEndpoints: { make: dns, fails: (options, { keep }) => keep(dns(options)).refresh() },
      httpCheck: { make: httpCheck, protects: ['tls'] },
      tcpCheck: { make: tcpCheck },
    },
  },
} satisfies Tables;
