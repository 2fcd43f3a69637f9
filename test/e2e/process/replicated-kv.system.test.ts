import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { openHistory } from '../../../examples/replicated-kv/history.ts';
import { parseCall } from '../../../examples/replicated-kv/options.ts';
import { fileRecords } from '../../../examples/replicated-kv/workload.ts';
import { checkLinearizability, keyValueModel, parseKeyValueHistory } from '../../../src/entries/testing.ts';
import { budget, isThorough } from '../../support/budget.ts';
import { bundleExample } from './bundle.ts';
import { startDemo, type DemoProcess } from './demo-process.ts';

const TIMEOUT_MS = budget(60_000, 300_000);

let work: string;

beforeAll(async () => {
  work = mkdtempSync(join(tmpdir(), 'quorate-demo-'));
  await bundleExample(work, 'replicated-kv', 'server');
});

afterAll(() => {
  rmSync(work, { recursive: true, force: true });
});

let started = 0;

/** Starts the unmodified demo in a fresh folder, so that several can run concurrently. */
function start(...args: readonly string[]): DemoProcess {
  return startIn(work, args);
}

/** Starts the demo that is bundled in a folder. */
function startIn(folder: string, args: readonly string[]): DemoProcess {
  const temporary = join(work, `run-${++started}`);
  mkdirSync(temporary);
  return startDemo(folder, temporary, args);
}

function file(name: string, content: string | Uint8Array): string {
  const path = join(work, name);
  writeFileSync(path, content);
  return path;
}

describe.concurrent('the replicated key-value example', () => {
  it.each(budget(['raft'], ['raft', 'paxos', 'zab']))(
    'survives two kills on %s without data loss, and prints a one-line JSON summary',
    { timeout: TIMEOUT_MS },
    async (engine) => {
      const { ended, temporary } = start('--engine', engine, '--ops', '600', '--seed', '1', '--json');
      const { code, stdout, stderr } = await ended;
      expect({ code, stderr }).toEqual({
        code: 0,
        stderr: expect.stringMatching(/SIGKILL to (n\d)[^]*SIGKILL to (n\d)/),
      });
      expect(stdout).toMatch(/^\{.*\}\n$/);
      const positive = expect.toSatisfy((value: unknown) => typeof value === 'number' && value > 0);
      expect(JSON.parse(stdout)).toEqual({
        engine,
        nodes: 3,
        operations: 600,
        opsPerSecond: positive,
        p50Ms: positive,
        p99Ms: positive,
        failoverMs: [positive, positive],
        lost: 0,
        replicasEqual: true,
        linearizable: true,
      });
      expect(readdirSync(temporary)).toEqual([]);
    },
  );

  it(
    'stores the `--input` records, prints a table, and writes every call to `--history`',
    { timeout: TIMEOUT_MS },
    async () => {
      const input = file('input.jsonl', '{"key":"a","value":{"b":[1,null]}}\r\n\n{"key":"c","value":"d"}');
      const history = join(work, 'history.jsonl');
      const { ended } = start('--nodes', '1', '--ops', '30', '--input', input, '--history', history);
      const { code, stdout, stderr } = await ended;
      expect({ code, stderr }).toEqual({ code: 0, stderr: expect.stringContaining('no kill is survived here') });
      expect(stdout).toMatch(/acknowledged writes lost +│ 0 /);
      expect(stdout).toMatch(/replicas equal +│ yes /);
      expect(stdout).toMatch(/history linearizable +│ yes /);

      const lines = readFileSync(history, 'utf8')
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line) as HistoryLine);
      const all = lines.filter((line) => line.type === 'call');
      const calls = all.filter(({ key }) => !key!.startsWith('contended/'));
      const contended = all.filter(({ key }) => key!.startsWith('contended/'));
      const returns = new Map(lines.filter((line) => line.type === 'return').map((line) => [line.id, line]));
      expect(returns.size).toBe(all.length);
      expect(new Set(contended.map(({ key }) => key)).size).toBe(3);
      expect(
        checkLinearizability(parseKeyValueHistory(lines.map((line) => JSON.stringify(line))), keyValueModel()).verdict,
      ).toBe('ok');
      const puts = calls.filter(({ op }) => op === 'put');
      expect(puts).toHaveLength(30);
      expect(puts[3]).toMatchObject({ key: 'c#2', value: 'd' });
      const finalReads = calls.filter(({ replica }) => replica === 'n1');
      expect(finalReads.map(({ key }) => key)).toEqual(puts.map(({ key }) => key));
      for (const { id, timeNs } of calls) {
        expect(returns.get(id)).toMatchObject({ outcome: 'ok' });
        expect(returns.get(id)!.timeNs).toBeGreaterThanOrEqual(timeNs);
      }
      expect(returns.get(finalReads[0]!.id)).toMatchObject({ found: true, value: { b: [1, null] } });
    },
  );
});

describe.runIf(isThorough).concurrent('the replicated key-value example with a planted bug', () => {
  /** Runs the demo with one statement of its state machine replaced. */
  async function runWith(bug: { readonly find: string; readonly replace: string }, ...args: readonly string[]) {
    const bundle = mkdtempSync(join(work, 'bug-'));
    const change = (source: string, path: string): string => {
      if (!path.endsWith('/kv-state-machine.ts')) return source;
      expect(source.split(bug.find)).toHaveLength(2);
      return source.replace(bug.find, () => bug.replace);
    };
    await bundleExample(bundle, 'replicated-kv', 'server', { change });
    const { child, ended, temporary } = startIn(bundle, ['--ops', '300', '--seed', '1', '--json', ...args]);
    return { ...(await ended), pid: child.pid, left: readdirSync(temporary), temporary };
  }

  it(
    'exits with code 1 and draws the linearizability violation if values are never overwritten',
    { timeout: TIMEOUT_MS },
    async () => {
      const { code, stdout, stderr, pid, left, temporary } = await runWith({
        find: 'this.#values.set(key, value);',
        replace: 'if (!this.#values.has(key)) this.#values.set(key, value);',
      });
      expect({ code, ...(JSON.parse(stdout) as object) }).toMatchObject({
        code: 1,
        lost: 0,
        replicasEqual: true,
        linearizable: false,
      });
      expect(stderr).toMatch(/^1 key with a history that is not linearizable: "contended\/[123]"$/m);
      const page = `quorate-violation-${pid}.html`;
      expect(stderr).toContain(`a timeline of the violation: ${join(temporary, page)}\n`);
      expect(left).toEqual([page]);
      expect(readFileSync(join(temporary, page), 'utf8')).toMatch(/^<!doctype html>[^]*get → [^]*<\/html>\s*$/i);
    },
  );

  it(
    'exits with code 1, names the keys and writes a timeline if some writes are dropped',
    { timeout: TIMEOUT_MS },
    async () => {
      const history = join(work, 'forgetful.jsonl');
      const bug = { find: 'this.#put(command);', replace: 'if (this.#keys.length !== 9) this.#put(command);' };
      const { code, stdout, stderr, left } = await runWith(bug, '--history', history);
      expect(code).toBe(1);
      const result = JSON.parse(stdout) as { readonly lost: number };
      expect(result).toMatchObject({ replicasEqual: true, linearizable: false });
      expect(result.lost).toBeGreaterThan(0);
      expect(stderr).toMatch(new RegExp(`^${result.lost} keys acknowledged and lost: "[^"]+#1", .* more$`, 'm'));
      expect(stderr).toContain(`a timeline of the violation: ${history}.html\n`);
      // If the key already existed, the get returns a stale value.
      expect(readFileSync(`${history}.html`, 'utf8')).toMatch(/id="culprit".*get → /);
      expect(left).toEqual([]);
    },
  );
});

interface HistoryLine {
  readonly type: 'call' | 'return';
  readonly id: number;
  readonly timeNs: number;
  readonly op?: string;
  readonly key?: string;
  readonly replica?: string;
}

describe('invalid arguments to the replicated-kv example', () => {
  const wrong: readonly (readonly [string, () => readonly string[], RegExp])[] = [
    ['an unknown option', () => ['--speed', '3'], /unknown option '--speed'/],
    ['an argument too many', () => ['all'], /too many arguments/],
    ['an engine that there is not', () => ['--engine', 'gossip'], /--engine.*raft, paxos, zab/],
    ['too many nodes', () => ['--nodes', '10'], /--nodes.*whole number from 1 to 9/],
    ['no operations', () => ['--ops', '0'], /--ops.*whole number from 10/],
    ['a seed that is no number', () => ['--seed', 'x'], /--seed.*whole number from 0/],
    ['an input that does not exist', () => ['--input', join(work, 'none')], /cannot read .*none: it does not exist/],
    ['an empty input', () => ['--input', file('empty', '\n')], /empty: it needs a line/],
    [
      'a broken line',
      () => ['--input', file('broken', '{"key":"a","value":1}\n{"key":"b","value"')],
      /broken, line 2 is not JSON/,
    ],
    ['a line without value', () => ['--input', file('bare', '{"key":"a"}')], /bare, line 1 has no "value"/],
    [
      'an input of bytes',
      () => ['--input', file('bytes', Uint8Array.of(0xff, 0xff))],
      /bytes: line 1 of the text is not UTF-8/,
    ],
    ['a history that cannot be written', () => ['--history', work], /cannot write the history to .*directory/],
  ];

  /** Runs the demo's startup validation without starting any server. */
  function read(args: readonly string[]): void {
    const call = parseCall(args);
    if (!('run' in call)) return;
    const { input, history } = call.run;
    if (input !== undefined) fileRecords(input);
    if (history !== undefined) openHistory(history).close();
  }

  it.each(wrong)('rejects %s', (_name, args, message) => {
    expect(() => read(args())).toThrow(message);
  });

  it('prints a one-line error and exits with code 2', { timeout: TIMEOUT_MS }, async () => {
    for (const [name, args, message] of wrong.slice(0, budget(1, wrong.length))) {
      const { ended, temporary } = start(...args());
      const { code, stdout, stderr } = await ended;
      expect
        .soft({ name, code, stdout, stderr })
        .toEqual({ name, code: 2, stdout: '', stderr: expect.stringMatching(message) });
      expect.soft(stderr, name).toMatch(/^[^\n]+\n$/);
      expect.soft(readdirSync(temporary), name).toEqual([]);
    }
  });
});

describe.concurrent('interrupting the replicated-kv example', () => {
  const signals = [
    ['SIGINT', 130],
    ['SIGTERM', 143],
  ] as const;
  it.each(signals.slice(0, budget(1, 2)))(
    '%s stops all processes and leaves no files behind',
    { timeout: TIMEOUT_MS },
    async (signal, exitCode) => {
      const { child, waitForStderr: said, ended, temporary } = start('--ops', '1000000');
      await said('are up');
      expect(readdirSync(temporary)).toHaveLength(1);
      child.kill(signal);
      const { code, stdout } = await ended;
      expect({ code, stdout }).toEqual({ code: exitCode, stdout: '' });
      expect(readdirSync(temporary)).toEqual([]);
    },
  );

  it.runIf(isThorough)('SIGKILL of the main process also stops its servers', { timeout: TIMEOUT_MS }, async () => {
    const { child, waitForStderr: said, ended } = start('--ops', '1000000');
    await said('are up');
    child.kill('SIGKILL');
    expect((await ended).code).toBe('SIGKILL');
  });
});
