import { createRequire } from 'node:module';
import { build } from 'esbuild';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { openApp } from '../../../src/entries/app.ts';
import { isInstalled } from '../../support/servers/installed.ts';
import { startMariadb } from '../../support/servers/mariadb.ts';
import {
  administer,
  postgresUrl,
  startPgbouncer,
  startPostgres,
  type PostgresServer,
} from '../../support/servers/postgres.ts';
import { writeTlsFiles } from '../../support/servers/tls-files.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { quorate } from '../../tools/cli/in-process.ts';
import type * as Program from './hosted-program.ts';

let files: Awaited<ReturnType<typeof writeTlsFiles>>;
let program: typeof Program;
beforeAll(async () => void (files = await writeTlsFiles()));
afterAll(() => files[Symbol.asyncDispose]());

/** Loads a bundle with only one driver, from a folder without node_modules. */
async function bundleWith(driver: string): Promise<void> {
  const outfile = await files.write(`${driver}.cjs`, '');
  const external = ['postgres', 'pg', 'mysql2', 'ioredis', 'libsql'].filter((name) => name !== driver);
  const entryPoints = ['test/services/app/hosted-program.ts'];
  await build({ entryPoints, bundle: true, platform: 'node', outfile, external, logLevel: 'error' });
  program = createRequire(import.meta.url)(outfile) as typeof Program;
}

async function firstRow(url: string, text = 'SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()') {
  const { database, close } = await program.openDatabase(url);
  return (await database.connection((query) => query(text)).finally(close))[0];
}

describe.runIf(isInstalled('postgres') && isInstalled('pgbouncer'))('hosted PostgreSQL', () => {
  let server: PostgresServer, standby: PostgresServer, pooler: PostgresServer;
  const urlWith = (query: string, at = server) => `${postgresUrl(at.port)}?${query.replace('CA', files.paths.ca)}`;
  beforeAll(async () => {
    const { cert, key } = files.tls;
    server = await startPostgres(false, { settings: ['ssl = on'], files: { 'server.crt': cert, 'server.key': key } });
    standby = await startPostgres(false, { standbyOf: server.port });
    pooler = await startPgbouncer(server.port);
  });
  afterAll(() => Promise.all([pooler.stop(), standby.stop(), server.stop()]));

  it("CLI commands find a schema's tables through a connection pooler", async () => {
    await administer(server.port, 'CREATE SCHEMA "Shop"');
    const url = urlWith('schema=Shop', pooler);
    await using app = await openApp(url, { log() {} });
    await app.jobs.queue('mails').add(1);
    expect((await quorate('jobs', 'add', 'mails', '2', '--id', 'b', '--database', url)).out).toBe('added b\n');
    expect(await quorate('transactions', 'list', '--database', url)).toMatchObject({ code: 0 });
    vi.stubEnv('QUORATE_URL', url);
    onTestFinished(() => void vi.unstubAllEnvs());
    expect((await quorate('jobs', 'add', 'mails', '3', '--id', 'c')).out).toBe('added c\n');
  });

  describe.each(['postgres', 'pg'])('with %s', (driver) => {
    beforeAll(() => bundleWith(driver));

    it.each([
      'sslmode=require&sslrootcert=CA&supa=base-pooler.x&keepalives_idle=5',
      'sslmode=require&uselibpqcompat=true&channel_binding=prefer',
      'sslmode=no-verify',
      'ssl=no-verify',
      'sslmode=require&sslaccept=accept_invalid_certs',
      ...(driver === 'pg' ? [] : ['sslmode=prefer', 'sslmode=allow']),
      'sslmode=require&ca-file=CA',
      'sslmode=verify-full&sslrootcert=CA',
    ])('encrypts with %s', async (query) => {
      expect(await firstRow(urlWith(query))).toEqual({ ssl: true });
    });

    it.each(['sslmode=verify-full', 'sslmode=verify-ca', 'ssl=true', 'sslmode=disable&tls=true'])(
      'refuses an unknown certificate at once with %s',
      (query) => expect(program.openApp(urlWith(query), { timeoutMs: 600_000 })).rejects.toThrow('certificate'),
    );

    it.each(driver === 'pg' ? ['require', 'prefer', 'allow'] : ['require', 'required'])(
      'verifies the certificate with sslmode=%s, and suggests the fix',
      (mode) =>
        expect(program.openApp(urlWith(`sslmode=${mode}`))).rejects.toThrow('sslmode=require&uselibpqcompat=true'),
    );

    it.runIf(driver === 'pg').each(['require', 'verify-ca'])('checks the host name with sslmode=%s', async (mode) => {
      const url = urlWith(`sslmode=${mode}&sslrootcert=CA`).replace('127.0.0.1', 'localhost');
      await expect(firstRow(url)).rejects.toThrow('does not match');
      await firstRow(`${url}&uselibpqcompat=true`);
    });

    it('times out BEGIN on an unresponsive connection, but lets a long statement finish', async () => {
      const app = await program.openApp(postgresUrl(server.port), { timeoutMs: 3000 });
      onTestFinished(() => app.close());
      const long = app.database!.transaction((query) => query('SELECT pg_sleep(3.5)'));
      await app.database!.transaction(() => {});
      const others = "usename = 'postgres' AND state = 'idle'";
      const idle = await firstRow(urlWith(''), `SELECT json_agg(pid) AS pids FROM pg_stat_activity WHERE ${others}`);
      for (const pid of idle!['pids'] as number[]) {
        process.kill(pid, 'SIGSTOP');
        onTestFinished(() => void process.kill(pid, 'SIGCONT'));
      }
      await expect(app.database!.transaction(() => {})).rejects.toThrow('BEGIN had no answer');
      await long;
    });

    it('connects without TLS only if the URL allows it', async () => {
      const preferring = firstRow(urlWith('sslmode=prefer', pooler));
      await (driver === 'pg' ? expect(preferring).rejects.toThrow('sslmode=disable') : preferring);
      await expect(firstRow(urlWith('sslmode=require', pooler))).rejects.toThrow(/SSL|TLS/);
    });

    it('finds the primary among several hosts', async () => {
      const url = postgresUrl([...(await freePorts(1)), standby.port, server.port]);
      expect(await firstRow(url, 'SELECT inet_server_port() AS port')).toEqual({ port: server.port });
    });

    it('verifies the server with verify-ca and only a client certificate', async () => {
      const url = `${urlWith('sslmode=verify-ca')}&sslcert=${files.paths.cert}&sslkey=${files.paths.key}`;
      await expect(firstRow(url)).rejects.toThrow('certificate');
    });

    it('ignores URL parameters that configure the pools of other drivers', async () => {
      await firstRow(urlWith('pool_mode=session&pool_max_conns=5&default_query_exec_mode=exec'));
    });

    it('reads a socket folder as the host', async () => {
      const folder = (await firstRow(urlWith(''), 'SHOW unix_socket_directories'))![
        'unix_socket_directories'
      ] as string;
      const url = `postgres://postgres@${encodeURIComponent(folder)}:${server.port}/postgres`;
      expect(await firstRow(url, 'SELECT inet_server_port() AS port')).toEqual({ port: null });
    });

    it('reads the host from a query parameter', async () => {
      await firstRow(`postgres://postgres@/postgres?host=127.0.0.1&port=${server.port}`);
    });

    it('connects through a pooler that refuses a search path', async () => {
      await firstRow(urlWith('schema=shop&pgbouncer=true', pooler));
    });

    it('fails a transaction whose connection closed, and then reconnects', async () => {
      const { database, close } = await program.openDatabase(postgresUrl(server.port));
      onTestFinished(close);
      const interrupted = database.transaction(async (query) => {
        const [row] = await query('SELECT pg_backend_pid() AS pid');
        await administer(server.port, `SELECT pg_terminate_backend(${Number(row!['pid'])}, 5000)`);
        await query('SELECT 1');
      });
      await expect(interrupted).rejects.toMatchObject({ code: 'database-unavailable' });
      await database.transaction((query) => query('SELECT 1'));
    });

    it('waits for a server that starts late', async () => {
      const [port] = (await freePorts(1)) as [number];
      const [app, late] = await Promise.all([program.openApp(postgresUrl(port)), startPostgres(false, { port })]);
      await app.close().finally(() => late.stop());
    });

    it('gives up on servers that stay down', async () => {
      const opening = program.openApp(postgresUrl(await freePorts(2)), { timeoutMs: 300 });
      await expect(opening).rejects.toThrow(/ECONNREFUSED|300 ms/);
    });
  });
});

describe.runIf(isInstalled('mariadb'))('hosted MySQL', () => {
  const REQUIRING = [
    'ssl-mode=REQUIRED',
    'sslaccept=accept_invalid_certs',
    'useSSL=true',
    'ssl={"rejectUnauthorized":false}',
  ];
  const VERIFYING = [
    'sslaccept=strict',
    'sslMode=VERIFY_IDENTITY',
    'ssl=true',
    'ssl_verify_cert=true',
    'ssl_verify_identity=true',
    'useSSL=true&verifyServerCertificate=true',
  ];
  beforeAll(() => bundleWith('mysql2'));

  async function start(...args: string[]): Promise<string> {
    const server = await startMariadb(false, args);
    onTestFinished(() => server.stop());
    return `mysql://root@127.0.0.1:${server.port}/test`;
  }

  it('never connects in the clear if the URL requires TLS', async () => {
    const url = await start('--skip-ssl');
    for (const query of [...REQUIRING, ...VERIFYING])
      await expect(program.openApp(`${url}?${query}`), query).rejects.toThrow('not support secure');
    await firstRow(`${url}?ssl-mode=PREFERRED`, 'SELECT 1');
  });

  it('verifies the certificate only if the URL asks for it', async () => {
    const url = await start(`--ssl-cert=${files.paths.cert}`, `--ssl-key=${files.paths.key}`);
    const version = (query: string) => firstRow(`${url}?${query}`, "SHOW STATUS LIKE 'Ssl_version'");
    for (const query of [...REQUIRING, `ssl-mode=VERIFY_CA&ssl-ca=${files.paths.ca}`])
      expect((await version(query))!['Value'], query).toMatch('TLS');
    for (const query of VERIFYING) await expect(version(query), query).rejects.toThrow('certificate');
  });
});
