import { expect, it } from 'vitest';
import { OwnMetadata } from '../../../src/replication/membership/own-metadata.js';

it('keeps single entries apart from the rest, also when the rest is written back with them', () => {
  const own = new OwnMetadata({ zone: 'x', role: 'plain' }).withEntry('role', 'web').withEntry('port', '80');
  expect(own.withEntry('role', null).all).toEqual({ zone: 'x', role: 'plain', port: '80' });
  expect(own.with({}).all).toEqual({ role: 'web', port: '80' });
  expect(own.with({ ...own.all, zone: 'y' }).withEntry('port', null).all).toEqual({ zone: 'y', role: 'web' });
});
