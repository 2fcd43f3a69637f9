import { expect, it } from 'vitest';
import { openApp } from '../../../src/entries/app.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';

it('ready() points out the missing `id` option when a client finds no member', async () => {
  const [port] = await freePorts(1);
  await using app = await openApp(`quorate://a=127.0.0.1:${port}`, { id: undefined, log: () => {} });
  await expect(app.ready({ timeoutMs: 1 })).rejects.toThrow('the option id is undefined');
});
