import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished, vi } from 'vitest';
import { drivers } from '../../../src/services/app/node/databases.ts';
import { CLI_POOL_SETTINGS } from '../../../src/tools/cli/transactions/load.ts';

/** Opens a pool that never connects, so any file serves as a certificate. */
async function warningOf(driver: string, query: string): Promise<string | undefined> {
  const scheme = driver === 'mysql2' ? 'mysql:' : 'postgres:';
  const file = encodeURIComponent(fileURLToPath(import.meta.url));
  const url = `${scheme}//ann:hunter2@db.test/shop?${query.replaceAll('FILE', file)}`;
  const pool = await drivers[scheme]![driver]!(url, CLI_POOL_SETTINGS);
  await pool.close();
  return pool.securityWarning;
}

it.each([
  ['mysql2', 'ssl_ca=FILE&ssl_verify_identity=true'],
  ['mysql2', 'ssl_verify_cert=True'],
  ['mysql2', 'useSSL=true&verifyServerCertificate=true'],
  ['mysql2', 'ssl={"rejectUnauthorized":true}&ssl_verify_identity=1'],
  ['mysql2', 'ssl={"rejectUnauthorized":false}&ssl-mode=VERIFY_CA'],
  ['postgres', 'sslmode=verify-ca&sslcert=FILE&sslkey=FILE'],
  ['postgres', 'sslmode=VERIFY_FULL&sslrootcert=FILE'],
  ['postgres', 'gssencmode=require'],
  ['pg', 'sslmode=verify-full&channel_binding=require'],
  ['pg', 'require_auth=scram-sha-256'],
])('a %s URL with the query %s causes a security warning that omits the password', async (driver, query) => {
  const warning = await warningOf(driver, query);
  expect(warning).toBeDefined();
  expect(warning).not.toContain('hunter2');
});

it.each([
  ['mysql2', ''],
  ['mysql2', 'ssl_ca=FILE&ssl_verify_cert=true'],
  ['mysql2', 'ssl_ca=FILE&ssl_verify_identity=true&tls=true'],
  ['mysql2', 'useSSL=true&verifyServerCertificate=false'],
  ['mysql2', 'ssl={"verifyIdentity":true}&ssl_verify_identity=true'],
  ['mysql2', 'ssl=Amazon RDS&ssl_verify_cert=true'],
  ['postgres', 'sslmode=require&channel_binding=require'],
  ['postgres', 'sslmode=verify-ca&sslcert=FILE&sslrootcert=FILE'],
  ['pg', 'sslmode=verify-ca&sslcert=FILE&channel_binding=prefer'],
])('a %s URL with the query "%s" causes no warning, not even from the driver', async (driver, query) => {
  const printed = vi.spyOn(console, 'error');
  onTestFinished(() => printed.mockRestore());
  expect(await warningOf(driver, query)).toBeUndefined();
  expect(printed).not.toHaveBeenCalled();
});

it('PGSSLMODE=verify-ca causes a security warning if only a client certificate is given', async () => {
  vi.stubEnv('PGSSLMODE', 'verify-ca');
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await warningOf('postgres', 'sslcert=FILE')).toBeDefined();
});
