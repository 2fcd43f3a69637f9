import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished, vi } from 'vitest';
import { drivers } from '../../../src/services/app/node/databases.ts';
import { CLI_POOL_SETTINGS } from '../../../src/tools/cli/transactions/load.ts';

/** Opens a pool that never connects, so any file serves as a certificate. */
async function open(driver: string, query: string): Promise<void> {
  const scheme = driver === 'mysql2' ? 'mysql:' : 'postgres:';
  const file = encodeURIComponent(fileURLToPath(import.meta.url));
  const url = `${scheme}//ann:hunter2@db.test/shop?${query.replaceAll('FILE', file)}`;
  const pool = await drivers[scheme]![driver]!(url, CLI_POOL_SETTINGS);
  await pool.close();
}

it.each([
  ['mysql2', 'ssl={"rejectUnauthorized":true}&ssl_verify_identity=1'],
  ['mysql2', 'ssl={"rejectUnauthorized":false}&ssl-mode=VERIFY_CA'],
  ['postgres', 'gssencmode=require'],
  ['postgres', 'requirepeer=postgres'],
  ['postgres', 'sslmode=verify-full&sslcrl=FILE'],
  ['pg', 'sslmode=verify-full&sslcrldir=FILE'],
  ['pg', 'sslmode=require&uselibpqcompat=true&channel_binding=require'],
  ['pg', 'require_auth=scram-sha-256'],
])('a %s URL with the query %s is refused, in an error without the password', async (driver, query) => {
  const message = expect.not.stringContaining('hunter2') as unknown;
  await expect(open(driver, query)).rejects.toMatchObject({ code: 'invalid-option', message });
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
  ['postgres', 'require_auth=scram-sha-256'],
  ['pg', 'sslmode=require&channel_binding=require'],
  ['pg', 'sslmode=verify-ca&sslcert=FILE&channel_binding=prefer'],
])('a %s URL with the query "%s" opens without a warning from the driver', async (driver, query) => {
  const printed = vi.spyOn(console, 'error');
  onTestFinished(() => printed.mockRestore());
  await open(driver, query);
  expect(printed).not.toHaveBeenCalled();
});
