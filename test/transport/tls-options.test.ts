import { expect, it } from 'vitest';
import { checkTls } from '../../src/transport/tcp/tls-options.ts';
import { authority } from './tls-setup.ts';

it('a private key is passed to the platform without surrounding blank lines, which Deno rejects', async () => {
  const tls = await authority.issue('a');
  expect(checkTls('a', { ...tls, key: `${tls.key}\n` }, true).context.key).toBe(tls.key.trim());
});
