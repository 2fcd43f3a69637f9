import { expect, it } from 'vitest';
import { isForeignParameter } from '../../../src/io/sql/postgres-url.js';

it('URL parameters of other clients are foreign, but server, driver and security settings are not', () => {
  const foreign = ['keepalives_idle', 'sslsni', 'charset'];
  const own = ['statement_timeout', 'TimeZone', 'max', 'useSSL', 'currentSchema'];
  expect([...foreign, ...own].filter(isForeignParameter)).toEqual(foreign);
});
