import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { isInstalled } from '../../support/servers/installed.ts';
import { startMariadb } from '../../support/servers/mariadb.ts';
import { postgresUrl, startPostgres } from '../../support/servers/postgres.ts';
import { startRedis } from '../../support/servers/redis.ts';
import { run } from '../../tooling/installed-package.ts';
import { freePorts } from '../process/free-ports.ts';
import { consumerProject } from './consumer.ts';

const project = consumerProject('jest');
const PASSED = { success: true, numFailedTests: 0 };

/** Runs Jest, whose app test opens each of the URLs. Resolves with its report, and rejects if a test fails. */
async function jest(urls: readonly string[], ...args: string[]): Promise<unknown> {
  const { stdout } = await promisify(execFile)(
    process.execPath,
    [
      'node_modules/jest/bin/jest.js',
      '--json',
      '--runInBand',
      '--testTimeout=60000',
      '--cacheDirectory=cache',
      ...args,
    ],
    { cwd: project, env: { ...process.env, APP_URLS: urls.join(' '), DATA: join(project, 'data') } },
  );
  return JSON.parse(stdout);
}

it('Jest passes with the settings of NestJS 11, on real and fake timers', async () => {
  const [port] = await freePorts(1);
  const urls = ['memory:', 'sqlite:app.db', `quorate://a=127.0.0.1:${port}`];
  expect(await jest(urls)).toMatchObject({ ...PASSED, numPassedTestSuites: 3 });
});

it('Jest passes with the settings of NestJS 10, which also check the types', async () => {
  const tsconfig = join(project, 'tsconfig.nest10.json');
  const compilerOptions = { module: 'commonjs', target: 'ES2021', skipLibCheck: true, types: ['jest', 'node'] };
  writeFileSync(tsconfig, JSON.stringify({ compilerOptions }));
  const transform = JSON.stringify({ '^.+\\.(t|j)s$': ['ts-jest', { tsconfig }] });
  expect(await jest(['memory:'], '--transform', transform)).toMatchObject({ ...PASSED, numPassedTestSuites: 3 });
});

it.runIf(isInstalled('postgres') && isInstalled('mariadb') && isInstalled('redis'))(
  'an app in Jest loads the drivers of PostgreSQL, MariaDB and Redis',
  async () => {
    const [postgres, mariadb, redis] = await Promise.all([startPostgres(), startMariadb(), startRedis()]);
    for (const server of [postgres, mariadb, redis]) onTestFinished(() => server.stop());
    const urls = [
      postgresUrl(postgres.port),
      `mariadb://root@127.0.0.1:${mariadb.port}/test`,
      `redis://127.0.0.1:${redis.port}`,
    ];
    expect(await jest(urls, 'real-timers', '-t', 'an app at')).toMatchObject({ ...PASSED, numPassedTests: 3 });
  },
);

it('under "module": "node16", a class has the same type in CommonJS and in ES modules', () => {
  const imports = `import { HashRing } from 'quorate/hashing';\n`;
  writeFileSync(join(project, 'a.cts'), `${imports}export const ring = new HashRing(['a']);`);
  writeFileSync(join(project, 'b.mts'), `${imports}import { ring } from './a.cjs';\nring satisfies HashRing;`);
  const args = [
    'node_modules/typescript/bin/tsc',
    '--ignoreConfig',
    '--noEmit',
    '--strict',
    '--skipLibCheck',
    '--module',
    'node16',
  ];
  expect(run(project, process.execPath, [...args, 'b.mts'])).toBe('');
});
