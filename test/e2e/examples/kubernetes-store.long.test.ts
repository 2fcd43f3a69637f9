import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { parseOptions } from '../../../examples/kubernetes-store/options.ts';
import { findProgram, isInstalled } from '../../support/servers/installed.ts';
import { bundle, bundleExample } from '../process/bundle.ts';
import { startDemo, type DemoProcess } from '../process/demo-process.ts';

/** A planted bug: if `DROPPED_KEY` is set, the members omit that key from all watches. */
const BUG = {
  file: 'etcd-gateway/watch-events.ts',
  find: 'const [key, revision, row] = event;',
  more: "if (key === process.env['DROPPED_KEY']) continue;",
};

let work: string;
let runs = 0;

beforeAll(async () => {
  work = mkdtempSync(join(tmpdir(), 'quorate-kubernetes-store-'));
  await bundleExample(work, 'kubernetes-store', null, {
    change: (source) => source.replace('../../dist/cli/main.js', './cli/main.mjs'),
  });
  await bundle(join(work, 'cli'), ['src/tools/cli/main.ts'], {
    change: (source, path) => (path.endsWith(BUG.file) ? source.replace(BUG.find, `$&${BUG.more}`) : source),
  });
});

afterAll(() => rmSync(work, { recursive: true, force: true }));

function start(...args: string[]): DemoProcess {
  const temporary = join(work, `run-${++runs}`);
  mkdirSync(temporary);
  const running = startDemo(work, temporary, args);
  onTestFinished(async () => void (running.child.kill(), await running.ended));
  return running;
}

function linesOf(stdout: string): Record<string, unknown>[] {
  const lines = stdout.trimEnd().split('\n');
  return lines.map((line) => JSON.parse(line) as Record<string, unknown>);
}

/** Writes a fake kube-apiserver that answers `--version` and otherwise runs the given shell command. */
function writeFakeApiServer(line: string): string {
  const file = join(work, `imitation-${runs}`);
  writeFileSync(file, `#!/bin/sh\n[ "$1" = --version ] && echo Kubernetes v1 && exit\n${line}\n`, { mode: 0o755 });
  return file;
}

describe.runIf(isInstalled('kubernetes'))('kube-apiserver on three members', { timeout: 300_000 }, () => {
  it('loses no write and misses no event while the leader is killed', async () => {
    const { ended, temporary } = start('--api-server', findProgram('kube-apiserver')!, '--json', '--kills', '2');
    const { code, stdout, stderr } = await ended;
    const lines = linesOf(stdout);
    expect({ code, stderr, findings: lines.filter(({ event }) => event === 'finding') }).toEqual({
      code: 0,
      stderr: '',
      findings: [],
    });
    expect(lines.filter(({ event }) => event === 'kill')).toHaveLength(2);
    expect(lines.at(-1)).toMatchObject({ event: 'summary', kills: 2, lost: 0, missed: 0, outOfOrder: 0 });
    expect(lines.at(-1)!['eventsExpected']).toBeGreaterThan(250);
    expect(readdirSync(temporary)).toEqual([]);
  });

  it('exits with code 1 and names the event if the store drops a watch event', async () => {
    process.env['DROPPED_KEY'] = '/registry/configmaps/default/object-4'; // this key is written only once
    const { ended } = start('--api-server', findProgram('kube-apiserver')!, '--json', '--kills', '0');
    delete process.env['DROPPED_KEY'];
    const { code, stdout } = await ended;
    expect(linesOf(stdout).flatMap(({ text }) => text ?? [])).toEqual([
      'write 1 of object-4 is not in the cache',
      'the watch of the cache never got write 1 of object-4',
      'the watch of the store never got write 1 of object-4',
    ]);
    expect({ code, ...linesOf(stdout).at(-1) }).toMatchObject({ code: 1, lost: 1, missed: 2 });
  });
});

describe('the kubernetes-store example', () => {
  it('exits with code 2 and an install hint if kube-apiserver is missing', async () => {
    const { code, stdout, stderr } = await start('--api-server', join(work, 'missing')).ended;
    expect({ code, stdout }).toEqual({ code: 2, stdout: '' });
    expect(stderr).toContain("install conda-forge's kubernetes-server");
  });

  it("exits with code 1 and prints the server's stderr if kube-apiserver fails", async () => {
    const { ended, temporary } = start('--api-server', writeFakeApiServer('echo no such flag >&2; exit 3'));
    expect(await ended).toMatchObject({ code: 1, stderr: 'kube-apiserver ended with 3: no such flag\n' });
    expect(readdirSync(temporary)).toEqual([]);
  });

  it('leaves no process and no file after Ctrl-C', async () => {
    const log = join(work, 'log');
    const { child, ended, temporary } = start(
      '--json',
      '--log',
      log,
      '--api-server',
      writeFakeApiServer('echo $$; exec sleep 600'),
    );
    const [first] = (await once(child.stdout!, 'data')) as [Buffer];
    const pidInLog = (): number => Number(/^kube-apiserver: (\d+)$/m.exec(readFileSync(log, 'utf8'))?.[1]);
    await expect.poll(pidInLog).toBeGreaterThan(0);
    child.kill('SIGINT');
    expect(await ended).toMatchObject({ code: 130, stderr: '' });
    expect(() => process.kill(pidInLog(), 0)).toThrow('ESRCH');
    const answers = await Promise.allSettled((linesOf(String(first))[0]!['urls'] as string[]).map((url) => fetch(url)));
    expect(answers.map(({ status }) => status)).toEqual(['rejected', 'rejected', 'rejected']);
    expect(readdirSync(temporary)).toEqual([]);
  });

  it.each([
    [['--kills', '501'], 'It must be a whole number from 0 to 500.'],
    [['--compact-every', '0'], 'It must be a whole number from 1 to 3600.'],
    [['--api-server', ''], 'It must be the name or the path of a program.'],
  ])('rejects the arguments %j', (args, message) => {
    expect(() => parseOptions(args)).toThrow(message);
  });
});
