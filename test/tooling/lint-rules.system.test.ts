import { ESLint } from 'eslint';
import tseslint from 'typescript-eslint';
import { describe, expect, it } from 'vitest';

// The snippets are not project files, so type-aware rules are disabled. The custom rules need no types.
const eslint = new ESLint({ overrideConfig: [tseslint.configs.disableTypeChecked] });

async function rulesBrokenBy(filePath: string, code: string): Promise<string[]> {
  const [result] = await eslint.lintText(`${code}\n`, { filePath });
  const ids = result!.messages.filter(({ severity }) => severity === 2).map(({ ruleId }) => ruleId ?? 'parse error');
  return [...new Set(ids)];
}

const globals = 'no-restricted-globals';
const properties = 'no-restricted-properties';
const syntax = 'no-restricted-syntax';
const imports = 'no-restricted-imports';

describe('lint rules for determinism', () => {
  it.each([
    ['export const at: number = Date.now();', globals],
    ['export const at: Date = new Date();', globals],
    ['export const at: object = Temporal.Now.instant();', globals],
    ['Atomics.wait(new Int32Array(1), 0, 0, 1);', globals],
    ['export const at: number = performance.now();', globals],
    ['export const at: number = globalThis.performance.now();', globals],
    ['export const { setTimeout: later } = globalThis;', globals],
    ['setTimeout(() => {}, 1);', globals],
    ['setInterval(() => {}, 1);', globals],
    ['setImmediate(() => {});', globals],
    ['export const pid: number = process.pid;', globals],
    ['export const id: string = crypto.randomUUID();', globals],
    ['export const n: number = Math.random();', properties],
    ["export const n: number = Math['random']();", properties],
    ['export const { random } = Math;', properties],
    ['const m = Math;\nexport const n: number = m.random();', syntax],
    ['export const signal: AbortSignal = AbortSignal.timeout(5);', syntax],
    ["import { randomUUID } from 'node:crypto';\nexport const id: string = randomUUID();", imports],
    ["import { readFileSync } from 'fs';\nexport const text: string = readFileSync('a', 'utf8');", imports],
    ["export const os: unknown = await import('node:os');", syntax],
  ])('rejects %j in state machines, policies and the core', async (code, rule) => {
    for (const file of ['src/raft/machine.ts', 'src/quorum/majority.ts', 'src/core/options.ts', 'src/id/gpid.ts'])
      expect(await rulesBrokenBy(file, code)).toContain(rule);
  });

  it('allows Date, performance and Math.random in platform adapters', async () => {
    const code = 'export const n: number = Date.now() + performance.now() + Math.random();';
    for (const file of ['transport/tcp', 'storage/file', 'tools/inspect/page', 'id/node', 'core/system'])
      expect(await rulesBrokenBy(`src/${file}.ts`, code)).toEqual([]);
  });

  it('rejects Node.js globals in portable adapters', async () => {
    for (const file of [
      'transport/memory',
      'transport/memory/node',
      'transport/stream/node',
      'transport/worker/connection',
      'transport/port',
      'storage/memory',
      'core/system',
    ])
      for (const code of ['Buffer.alloc(1);', 'setImmediate(() => {});', 'export const pid: number = process.pid;'])
        expect(await rulesBrokenBy(`src/${file}.ts`, code)).toEqual([globals]);
    expect(await rulesBrokenBy('src/storage/file/segment.ts', 'Buffer.alloc(process.pid);')).toEqual([]);
  });

  it('allows deterministic Math functions, and a parameter named `random`', async () => {
    const code = 'export function f(random: () => number): number {\n  return Math.max(random(), Math.PI);\n}';
    expect(await rulesBrokenBy('src/raft/machine.ts', code)).toEqual([]);
  });
});

describe('lint rules for built-in functions', () => {
  const file = 'src/core/codec/bytes.ts';

  it.each([
    "btoa('a');",
    "atob('YQ==');",
    "[1].map((byte) => byte.toString(16).padStart(2, '0'));",
    "/\\p{Surrogate}/u.test('a');",
    'export let wake: unknown;\nawait new Promise((resolve) => (wake = resolve));',
  ])('rejects %j, which the platform does in one call', async (code) => {
    expect(await rulesBrokenBy(file, code)).toEqual([syntax]);
  });

  it.each(["(1).toString(16).padStart(8, '0');", "String(1).padStart(2, '0');"])('allows %j', async (code) => {
    expect(await rulesBrokenBy(file, code)).toEqual([]);
  });
});

describe('lint rules for import direction', () => {
  it.each([
    ['core/options.ts', '../id/gpid.ts'],
    ['core/options.ts', './waiting/sleep.ts'],
    ['host/driver/driver.ts', '../../raft/node.ts'],
    ['host/driver/driver.ts', '../log/log-host.ts'],
    ['raft/machine.ts', '../paxos/ballot.ts'],
    ['raft/machine.ts', '../replication/state/replica.ts'],
    ['raft/machine.ts', '../tools/testing/virtual-clock.ts'],
    ['raft/machine.ts', '../entries/core.ts'],
    ['balancer/layers/retry.ts', '../../traffic/resilience/wrap.ts'],
    ['storage/file.ts', '../services/config/config.ts'],
    ['detector/phi.ts', '../balancer/balancer.ts'],
    ['traffic/unlisted/any.ts', '../../core/errors.ts'],
  ])('forbids %s from importing %s', async (file, from) => {
    for (const code of [`export * from '${from}';`, `import type { T } from '${from}';\nexport type U = T;`])
      expect(await rulesBrokenBy(`src/${file}`, code)).toEqual(['quorate/imports-point-down']);
  });

  it.each([
    ['src/raft/machine.ts', 'quorate/core'],
    ['examples/replicated-kv/main.ts', '../../src/entries/raft.ts'],
    ['bench/suites/raft-core.ts', '../../src/entries/raft.ts'],
  ])('forbids %s from importing %s', async (file, from) => {
    expect(await rulesBrokenBy(file, `export * from '${from}';`)).toEqual([imports]);
  });

  it.each([
    ['src/quorum/tally.ts', '../core/errors.ts'],
    ['src/transport/tcp/frames.ts', '../links.ts'],
    ['src/raft/node.ts', '../host/log/log-host.ts'],
    ['src/raft/leader-log/rules.ts', '../../quorum/system.ts'],
    ['src/entries/raft.ts', '../raft/node.ts'],
    ['examples/replicated-kv/main.ts', 'quorate/transport/tcp'],
    ['test/raft/machine.test.ts', '../../../src/raft/machine.ts'],
  ])('allows %s to import %s', async (file, from) => {
    expect(await rulesBrokenBy(file, `export * from '${from}';`)).toEqual([]);
  });
});

describe('lint rules for APIs that have a project wrapper', () => {
  it.each([
    'await Promise.race([]);',
    'AbortSignal.any([]);',
    "new AbortController().signal.addEventListener('abort', () => {});",
    'export const pauseMs = (failures: number): number => 50 * 2 ** failures;',
    'setTimeout(() => {}, 1);',
    "process.emitWarning('it failed');",
    "await import('yaml');",
    "sharedWeakMap('states');",
    'export class Part {\n  isClosed = false;\n}',
    'part.closing ??= part.close();',
    "checkOptions('options', {});",
    "export const isRefusal: boolean = error.name === 'RequestError';",
    'Object.setPrototypeOf(error, null);',
  ])('rejects %j even in a platform adapter', async (code) => {
    expect(await rulesBrokenBy('src/transport/tcp/connector.ts', code)).toEqual([syntax]);
    expect(await rulesBrokenBy('src/core/waiting/shutdown.ts', code)).toEqual([]);
  });

  it.each([
    ["await fetch('/');", globals],
    ['export const send: unknown = fetch;', globals],
    ["await globalThis.fetch('/');", syntax],
  ])('allows %j only in platform-fetch.ts', async (code, rule) => {
    for (const file of ['tools/supervisor/agent/archive', 'traffic/http/redirects', 'traffic/rpc/http/client'])
      expect(await rulesBrokenBy(`src/${file}.ts`, code)).toContain(rule);
    expect(await rulesBrokenBy('src/engines/client/platform-fetch.ts', code)).toEqual([]);
  });

  it('allows `2 ** n` in a constant size', async () => {
    expect(await rulesBrokenBy('src/storage/memory.ts', 'export const bytes: number = 4 * 2 ** 20;')).toEqual([]);
  });
});

describe('lint rules for package imports', () => {
  it.each([
    [
      'p-retry',
      'src/transport/stream/dial.ts',
      ['src/transport/tcp/dial.ts', 'src/host/driver/driver.ts', 'src/raft/node.ts'],
    ],
    [
      'ws',
      'src/transport/websocket/node/connector.ts',
      ['src/transport/websocket.ts', 'src/transport/tcp/connector.ts'],
    ],
    ['yalps', 'src/quorum/analysis/load-yalps.ts', ['src/quorum/tally.ts']],
    [
      'eventemitter3',
      'src/host/driver/emitter.ts',
      ['src/raft/node.ts', 'src/raft/machine.ts', 'src/transport/tcp.ts', 'src/core/machine.ts'],
    ],
    ['croner', 'src/services/jobs/schedules/timing.ts', ['src/services/jobs/schedules/loop.ts']],
    ['murmurhash3js-revisited', 'src/hashing/key.ts', ['src/balancer/maglev.ts', 'src/id/gpid.ts']],
    [
      'node:fs',
      'src/storage/file.ts',
      ['src/storage/memory.ts', 'src/transport/memory.ts', 'src/host/driver/driver.ts'],
    ],
    ['node:net', 'src/transport/tcp/dial.ts', ['src/transport/stream/dial.ts', 'src/transport/memory.ts']],
    ['node:fs', 'src/id/node.ts', ['src/id/gpid.ts', 'src/tools/testing/disk.ts', 'src/core/system.ts']],
    ['node:crypto', 'src/hashing/node.ts', ['src/hashing/ketama.ts', 'src/hashing/sharding/epoch.ts']],
    ['node:crypto', 'src/balancer/node.ts', ['src/balancer/members.ts', 'src/balancer/layers/retry.ts']],
    ['node:http', 'src/traffic/health/node/http-check.ts', ['src/traffic/health/health-checks.ts']],
    ['lodash', 'test/any.test.ts', ['src/storage/file.ts', 'src/tools/inspect/page.ts']],
  ])('allows importing %s only in its designated files', async (name, allowed, refused) => {
    const code = `export * from '${name}';`;
    expect(await rulesBrokenBy(allowed, code)).toEqual([]);
    for (const file of refused) expect(await rulesBrokenBy(file, code)).toEqual([imports]);
  });
});

describe('lint rules for tests', () => {
  it.each([
    ["it.only('a', () => {});", properties],
    ["describe.skip('a', () => {});", properties],
    ["test.todo('a');", properties],
    ["it.only.each([1])('a', () => {});", properties],
    ['await new Promise((resolve) => setTimeout(resolve, 100));', globals],
    ["import { setTimeout as sleep } from 'node:timers/promises';\nawait sleep(5);", imports],
  ])('rejects %j in a test file', async (code, rule) => {
    expect(await rulesBrokenBy('test/raft/any.test.ts', code)).toEqual([rule]);
  });

  it('allows it.each and Date.now in a test file', async () => {
    const code = "it.each([1])('a', () => {});\nexport const at: number = Date.now();";
    expect(await rulesBrokenBy('test/raft/any.test.ts', code)).toEqual([]);
  });
});

describe('style', () => {
  const lines = (n: number): string => 'void 0;\n'.repeat(n);

  it('limits the length of functions and files in src', async () => {
    const long = (n: number): string => `export function f(): void {\n${lines(n)}}`;
    expect(await rulesBrokenBy('src/raft/a.ts', long(68))).not.toContain('max-lines-per-function');
    expect(await rulesBrokenBy('src/raft/a.ts', long(69))).toContain('max-lines-per-function');
    expect(await rulesBrokenBy('src/raft/a.ts', lines(800).trimEnd())).not.toContain('max-lines');
    expect(await rulesBrokenBy('src/raft/a.ts', lines(801).trimEnd())).toContain('max-lines');
  });

  it('requires return types on exported functions', async () => {
    const rule = '@typescript-eslint/explicit-module-boundary-types';
    expect(await rulesBrokenBy('src/raft/a.ts', 'export function f() {\n  return 1;\n}')).toEqual([rule]);
    expect(await rulesBrokenBy('src/raft/a.ts', 'export function f(): number {\n  return 1;\n}')).toEqual([]);
  });
});
