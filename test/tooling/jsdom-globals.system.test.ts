import { resolve } from 'node:path';
import { runInNewContext } from 'node:vm';
import { build } from 'esbuild';
import { beforeAll, describe, expect, it } from 'vitest';
import { optionalPackages } from '../../scripts/entries.js';
import { filesOfThePage } from '../../scripts/build/files-of-the-page.js';
import * as calls from './first-calls.ts';
import { portable } from './portable-entries.ts';

/** The globals that the package uses and jsdom provides, and the two that the guide's setup adds. */
const GLOBALS =
  'TextDecoder TextEncoder AbortController AbortSignal URL atob btoa clearInterval clearTimeout crypto performance queueMicrotask setInterval setTimeout';

let inside: typeof calls & Record<string, unknown>;

beforeAll(async () => {
  const contents = [
    ...portable.map(({ source, name }) => `export * as '${name}' from './${source}';`),
    `export * from './test/tooling/first-calls.ts';`,
  ].join('\n');
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: resolve('.') },
    bundle: true,
    write: false,
    target: 'es2022',
    globalName: 'bundle',
    external: optionalPackages,
    plugins: [filesOfThePage],
  });
  const globals = Object.fromEntries(GLOBALS.split(' ').map((name) => [name, Reflect.get(globalThis, name)]));
  inside = runInNewContext(`${outputFiles[0]!.text}; bundle`, globals);
});

describe('in another realm, with only the globals of jsdom', () => {
  it('every portable entry loads', () => {
    expect(portable.filter(({ name }) => !(name in inside))).toEqual([]);
  });

  it('hashing, detectors, ids and balancers return the same results as in Node.js', async () => {
    const bytes = Uint8Array.of(1, 2, 200);
    expect(await inside.localResults(bytes)).toEqual(await calls.localResults(bytes));
  });

  it.each(['RaftNode', 'MultiPaxosNode'] as const)(
    '%s accepts commands and packets created in the outer realm',
    async (kind) => {
      expect(await inside.replicate(kind, (bytes) => Buffer.from(bytes))).toBe(1);
    },
  );
});
