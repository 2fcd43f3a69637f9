import { it } from 'vitest';
import { endsByItself } from '../../io/transport/ends-by-itself.js';

it('a rolling restart keeps the process of a script alive, which would leave a node drained', async () => {
  const program = `
    import { rollingRestart } from './src/entries/health.ts';

    const actions = { drain() {}, inFlight: () => 0, stop() {}, start() {}, isHealthy: () => true };
    process.exitCode = 1;
    void rollingRestart(['a', 'b'], actions, { noticeMs: 30, settleMs: 30 }).then(() => (process.exitCode = 0));
  `;
  await endsByItself(program);
});
