import { it } from 'vitest';
import { endsByItself } from '../../transport/ends-by-itself.js';

it('a pause between two attempts keeps the process alive', async () => {
  const program = `
    import { LeastConnections } from './src/balancer/index.ts';
    import { retrying, RetryBudget } from './src/balancer/layers.ts';

    let attempts = 0;
    const send = async () => {
      if (++attempts === 1) throw new Error('down');
    };
    process.exitCode = 1;
    const options = { budget: new RetryBudget(), idempotent: true, backoffMs: 50, random: () => 0.9 };
    void retrying(new LeastConnections(['a', 'b']), undefined, send, options).then(() => (process.exitCode = 0));
  `;
  await endsByItself(program);
});

it('a pause whose length cannot be drawn does not keep the process alive', async () => {
  const program = `
    import { LeastConnections } from './src/balancer/index.ts';
    import { retrying, RetryBudget } from './src/balancer/layers.ts';

    const send = async () => {
      throw new Error('down');
    };
    const random = () => {
      throw new Error('no entropy');
    };
    const options = { budget: new RetryBudget(), idempotent: true, backoffMs: 50, random };
    void retrying(new LeastConnections(['a', 'b']), undefined, send, options).catch(() => {});
  `;
  await endsByItself(program);
});
