import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { build } from 'esbuild';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { installPackages } from '../../../scripts/bench/packages.ts';
import { startRedis } from '../../support/servers/redis.ts';
import { freePorts } from '../process/free-ports.ts';
import { blocksOf } from '../../tooling/guide-program.ts';

const GUIDE = 'docs/guide/custom-transports.md';
const SECRET = 'only-for-this-test';

beforeAll(() => installPackages(new URL('./', import.meta.url)), 300_000);

const blockWith = (text: string): string => blocksOf(GUIDE).find((block) => block.includes(text))!;

/** Rewrites a recipe to use free ports, starting Redis if needed. Nothing else is changed. */
async function withFreePorts(recipe: string): Promise<string> {
  if (!recipe.includes(':6379')) {
    const ports = await freePorts(3);
    return recipe.replace(/:410(\d)/g, (_, digit) => `:${ports[digit - 1]}`);
  }
  const [user] = /^user notes .*/m.exec(readFileSync(GUIDE, 'utf8'))!;
  const redis = await startRedis(user.replace('SECRET', SECRET), 'user default on nopass resetchannels +ping +info');
  onTestFinished(() => redis.stop());
  return recipe.replace(':6379', `:${redis.port}`);
}

/** Creates a folder with the guide's server and one transport recipe, bundled so that restarts are fast. */
async function createProject(library: string): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-recipe-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'server.mjs'), blockWith('./transport.mjs'));
  writeFileSync(join(folder, 'transport.mjs'), await withFreePorts(blockWith(`from '${library}'`)));
  await build({
    entryPoints: [join(folder, 'server.mjs')],
    outfile: join(folder, 'bundle.mjs'),
    bundle: true,
    platform: 'node',
    format: 'esm',
    target: 'node26',
    tsconfig: 'tsconfig.json',
    nodePaths: [resolve('test/e2e/custom-transports/node_modules'), resolve('node_modules')],
    banner: { js: "const require = (await import('node:module')).createRequire(import.meta.url);" },
  });
  return folder;
}

function start(cwd: string, id: string, secret = SECRET) {
  const child = spawn(process.execPath, ['bundle.mjs', id], { cwd, env: { SECRET: secret } });
  const exited = once(child, 'exit');
  let printed = '';
  for (const output of [child.stdout, child.stderr]) output.on('data', (text: Buffer) => (printed += String(text)));
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL');
    await exited;
  };
  onTestFinished(kill);
  return {
    kill,
    type: (text: string) => child.stdin.write(text),
    printed: () => printed,
    said: async (text: string) => await expect.poll(() => printed).toContain(text),
  };
}

it.each([
  ['express', 'HTTP status 401'],
  ['ioredis', 'WRONGPASS'],
  ['socket.io', 'check the secret'],
])(
  'with the %s transport recipe, a restarted member catches up only with the correct secret',
  async (library, refusal) => {
    const folder = await createProject(library);
    const members = ['a', 'b', 'c'].map((id) => start(folder, id));
    for (const member of members) await member.said('ready with 0 lines');
    // Restart `a` too: it becomes ready only once a leader is elected without `c`.
    await members[2]!.kill();
    await members[0]!.kill();
    const a = start(folder, 'a');
    await a.said('ready');

    const large = `${'x'.repeat(60_000)}\n`.repeat(20); // exceeds the message size limit of every recipe
    a.type(large);
    await a.said('line 20\n');
    const byLog = start(folder, 'c');
    await byLog.said('ready with 20 lines');
    expect(byLog.printed()).not.toContain('got a snapshot');
    await byLog.kill();

    const unauthorized = start(folder, 'c', 'another secret');
    await unauthorized.said(refusal);
    expect(unauthorized.printed()).not.toContain('ready with');
    await unauthorized.kill();

    a.type('short\n'.repeat(30));
    await a.said('line 50\n');
    const bySnapshot = start(folder, 'c');
    await bySnapshot.said('ready with 50 lines');
    expect(bySnapshot.printed()).toContain('got a snapshot');
  },
);
