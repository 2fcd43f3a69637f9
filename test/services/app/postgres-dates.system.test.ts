import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { drivers } from '../../../src/services/app/node/databases.ts';
import { systemClock } from '../../../src/base/core/system.ts';
import { isInstalled } from '../../support/servers/installed.ts';
import { postgresUrl, startPostgres, type PostgresServer } from '../../support/servers/postgres.ts';

describe.runIf(isInstalled('postgres'))('a PostgreSQL URL', () => {
  let server: PostgresServer;
  beforeAll(async () => void (server = await startPostgres(false)));
  afterAll(() => server.stop());

  async function select(driver: string, zone: string, text: string, values: unknown[]) {
    vi.stubEnv('TZ', zone);
    onTestFinished(() => void vi.unstubAllEnvs());
    const settings = { maxConnections: 1, clock: systemClock };
    const { database, forUser, close } = await drivers['postgres:']![driver]!(
      postgresUrl(server.port),
      settings as never,
    );
    onTestFinished(close);
    const [row] = await (forUser ?? database).connection((query) => query(text, values));
    return { ...row };
  }

  describe.each(['postgres', 'pg'])('with %s', (driver) => {
    const at = new Date('2026-01-01T23:30:00.123Z');

    it.each([
      ['Europe/Berlin', '2026-01-02 00:30:00.123', '2026-01-01T23:00:00Z'],
      ['America/St_Johns', '2026-01-01 20:00:00.123', '2026-01-01T03:30:00Z'],
    ])('stores a Date as the local time of %s in columns without a zone', async (zone, text, midnight) => {
      const columns = `$1::timestamp::text AS text, $2::timestamp AS plain, $3::timestamptz AS zoned, $4::date AS day,
        $5::timestamp[] AS list, $6::date[] AS days`;
      const day = new Date(midnight);
      expect(await select(driver, zone, `SELECT ${columns}`, [at, at, at, at, [at, null], [at]])).toEqual({
        ...{ text, plain: at, zoned: at, day },
        ...{ list: [at, null], days: [day] },
      });
    });

    it.each(['0099-06-01', '-000044-03-15', '+012345-01-01'])('returns the day %s unchanged', async (text) => {
      const day = new Date(`${text}T00:00:00Z`);
      const row = await select(driver, 'UTC', 'SELECT $1::timestamp AS plain, $2::date AS day', [day, day]);
      expect(row).toEqual({ plain: day, day });
    });
  });
});
