import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { transformSync } from 'esbuild';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { isInstalled } from '../../support/servers/installed.ts';
import { postgresUrl, startPostgres } from '../../support/servers/postgres.ts';
import { run } from '../../tooling/installed-package.ts';
import { freePorts } from '../process/free-ports.ts';
import { consumerProject } from './consumer.ts';

const BUILD_MS = 900_000;
const project = consumerProject('next');
const section = readFileSync('docs/guide/app.md', 'utf8')
  .split(/^## /m)
  .find((text) => text.startsWith('Next.js'))!;
const [recipe, instrumentation] = Array.from(section.matchAll(/^```ts\n([^]*?)^```$/gm), ([, code]) => code!);

function next(args: readonly string[], url: string) {
  // With CI set and no inherited variables, Next.js does not check for updates.
  const env = { PATH: process.env['PATH'], CI: '1', NEXT_TELEMETRY_DISABLED: '1', QUORATE_URL: url };
  const child = spawn(process.execPath, ['node_modules/next/dist/bin/next', ...args], { cwd: project, env });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (output += String(data)));
  return { child, closed: once(child, 'close'), output: () => output };
}

async function expectToServe(url: string): Promise<void> {
  const [port] = await freePorts(1);
  const server = next(['start', '--hostname', '127.0.0.1', '--port', String(port)], url);
  const request = async (path: string, method: string): Promise<Response> => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { method });
    expect(response.status, server.output()).toBe(200);
    return response;
  };
  try {
    await expect.poll(server.output).toContain('Ready');
    for (const count of [1, 2]) {
      const body: unknown = await (await request('/mails', 'POST')).json();
      expect(body).toEqual({ result: 'sent to ann', sum: count, isTimeout: true });
      expect(await (await request('/', 'GET')).text()).toContain(`${count} done`);
    }
  } finally {
    server.child.kill();
    await server.closed;
  }
}

describe.each([[['build']], [['build', '--webpack']]])(
  "the guide's Next.js recipe, built with the arguments %j",
  (args) => {
    beforeAll(async () => {
      mkdirSync(join(project, 'lib'), { recursive: true });
      writeFileSync(join(project, 'lib/app.ts'), recipe!);
      writeFileSync(join(project, 'instrumentation.ts'), instrumentation!);
      const build = next(args, 'sqlite:missing/app.db'); // fails if the build opens the app
      await build.closed;
      if (build.child.exitCode !== 0) throw new Error(build.output());
    }, BUILD_MS);

    it('runs jobs before and after a page view in memory', () => expectToServe('memory:'));

    it('runs jobs before and after a page view on SQLite', () => expectToServe(`sqlite:${args.join('')}.db`));

    it.runIf(isInstalled('postgres'))('runs jobs on PostgreSQL when `pg` is the only driver', async () => {
      const server = await startPostgres();
      onTestFinished(() => server.stop());
      await expectToServe(postgresUrl(server.port));
    });
  },
);

it("the guide's recipe keeps the app and replaces the worker when a changed module runs in development", () => {
  const { code } = transformSync(recipe!, { loader: 'ts' });
  writeFileSync(join(project, 'old.mjs'), code);
  writeFileSync(join(project, 'new.mjs'), code.replace('sent to', 'mailed to'));
  const program = `
    Object.assign(process.env, { NODE_ENV: 'development', QUORATE_URL: 'memory:' });
    const mails = await (await import('./old.mjs')).getMails();
    await (await import('./new.mjs')).getMails();
    console.log(await mails.result((await mails.add('ann')).id));
    await (await globalThis.app).close();`;
  expect(run(project, process.execPath, ['--input-type=module', '-e', program])).toBe('mailed to ann\n');
});
