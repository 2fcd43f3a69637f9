import { it } from 'vitest';
import { expectExit } from '../../transport/expect-exit.ts';

it('a rolling restart keeps the process alive until it finishes', async () => {
  const program = `
    import { rollingRestart } from './src/entries/health.ts';

    const actions = { drain() {}, inFlight: () => 0, stop() {}, start() {}, isHealthy: () => true };
    process.exitCode = 1;
    void rollingRestart(['a', 'b'], actions, { noticeMs: 30, settleMs: 30 }).then(() => (process.exitCode = 0));
  `;
  await expectExit(program);
});

it('a check of a hanging server does not keep the process alive', async () => {
  const program = `
    import { createServer } from 'node:net';
    import { HealthChecks } from './src/entries/health.ts';
    import { httpCheck } from './src/entries/health/node.ts';

    const server = createServer((socket) => void (socket.unref(), server.unref())).listen(0, '127.0.0.1', () => {
      new HealthChecks({ check: httpCheck(), intervalMs: 50, timeoutMs: 60_000 }).add('127.0.0.1:' + server.address().port);
    });
  `;
  await expectExit(program);
});
